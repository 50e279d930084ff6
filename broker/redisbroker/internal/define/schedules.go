package define

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/schedule"
	"parley/internal/text/near"
)

// Schedules stores schedules in their queues, and reports their run times.
type Schedules struct {
	conn     *conn.Client
	dir      *catalog.Directory
	promoter *promote.Promoter
	registry *schedule.Registry // of those that are set at run time
}

// NewSchedules returns a Schedules for the schedules in dir.
func NewSchedules(conn *conn.Client, dir *catalog.Directory, promoter *promote.Promoter, registry *schedule.Registry) *Schedules {
	return &Schedules{conn: conn, dir: dir, promoter: promoter, registry: registry}
}

// told returns the queues to notify of a queue's event, prefixed with + if scripts can write to every queue directly.
func (sc *Schedules) told(known *catalog.Known, event, queue string) string {
	list := known.Notified(event, queue)
	if list != "" && !sc.conn.Clustered() {
		return "+" + list
	}
	return list
}

// armSchedules stores each schedule in the queue of its service. The first run time is computed from now; an armed schedule
// keeps its time. removed means that some may have to be deleted. only limits the queues; nil means all.
func (sc *Schedules) armSchedules(ctx context.Context, removed bool, only []string, handovers map[string]string) error {
	known := sc.dir.Now()
	if len(known.Schedules()) == 0 && !removed {
		return nil
	}
	return sc.arm(ctx, existing(known, only), known, handovers)
}

// ArmQueueSchedules gives one queue the schedules of the current catalog; known is the caller's copy of it.
func (sc *Schedules) ArmQueueSchedules(ctx context.Context, queue string, known *catalog.Known) error {
	return sc.arm(ctx, []string{queue}, known, map[string]string{})
}

// armTries bounds the repeats while the catalog keeps changing. Reconcile follows every change, and completes what is left.
const armTries = 5

// arm gives queues the schedules of the current catalog, which it checks once before and once after writing to all of them.
//
// That takes several script calls, and must not undo a newer apply. Catalog versions have no order, so a queue keeps the version that last
// wrote its schedules. That is read before the catalog is, and the script rejects a call once another version has taken its place.
func (sc *Schedules) arm(ctx context.Context, queues []string, known *catalog.Known, handovers map[string]string) error {
	for range armTries {
		found, err := sc.readStored(ctx, queues, known)
		if err != nil || len(found) == 0 {
			return err
		}
		if err := sc.dir.Load(ctx); err != nil {
			return err
		}
		known = sc.dir.Now()
		if all := withDestinations(queues, found, known); len(all) > len(queues) {
			queues = all
			continue
		}
		if err := sc.takeHandovers(ctx, found, known, handovers); err != nil {
			return err
		}
		complete := true
		for _, q := range found {
			changes, err := sc.changes(ctx, q.queue, known, q.names, handovers)
			if err != nil {
				return err
			}
			stored, err := sc.store(ctx, sc.conn.Keys().Prefix(q.queue), q.lastWriter, known.Version, changes)
			if err != nil {
				return sc.conn.Fault("arm the schedules of queue "+q.queue, err)
			}
			complete = complete && stored
		}
		// A newer apply that read the queue before these calls has not removed what they added.
		if err := sc.dir.Load(ctx); err != nil || complete && sc.dir.Now().Version == known.Version {
			return err
		}
	}
	return nil
}

// storedSchedules are the escaped names of a queue's schedules in Redis, and the catalog version that last wrote them.
type storedSchedules struct {
	queue, lastWriter string
	names             []string
}

// readStored reads the schedules of those queues that have some, in Redis or in known.
func (sc *Schedules) readStored(ctx context.Context, queues []string, known *catalog.Known) (found []storedSchedules, err error) {
	for _, queue := range queues {
		prefix, pipe := sc.conn.Keys().Prefix(queue), sc.conn.Redis().Pipeline()
		writer, names := pipe.HMGet(ctx, prefix+"meta", "sdv"), pipe.HKeys(ctx, prefix+"sdr")
		if _, err := pipe.Exec(ctx); err != nil {
			return nil, sc.conn.Fault("read the schedules of queue "+queue, err)
		}
		if len(names.Val()) > 0 || slices.ContainsFunc(known.Schedules(), func(s broker.Schedule) bool { return known.QueueArming(s.Name) == queue }) {
			found = append(found, storedSchedules{queue, conn.ToStrings(writer.Val())[0], names.Val()})
		}
	}
	return found, nil
}

// scheduleChange is one entry of the script schedule. An empty record removes the schedule, and a paused one has no first run time.
type scheduleChange struct{ name, record, first, handover string }

// changes lists the schedules that known has for a queue, and the removal of the other stored ones.
func (sc *Schedules) changes(ctx context.Context, queue string, known *catalog.Known, stored []string, handovers map[string]string) (changes []scheduleChange, err error) {
	wanted := map[string]bool{}
	for _, s := range known.Schedules() {
		if known.QueueArming(s.Name) != queue {
			continue
		}
		first := ""
		if !known.Mark(s.Ref()).Paused {
			if first, err = sc.promoter.FirstInstant(ctx, sc.conn.Keys().Prefix(queue), s.Cron, s.Zone); err != nil {
				return nil, broker.ErrInvalid.With("schedule %q: %v", s.Name, err)
			}
		}
		name := record.Escape(s.Name)
		wanted[name] = true
		changes = append(changes, scheduleChange{name, scheduleRecord(s), first, handovers[name]})
	}
	for _, name := range stored {
		if !wanted[name] {
			changes = append(changes, scheduleChange{name: name})
		}
	}
	return changes, nil
}

// schedulesPerCall is the entry budget of a script call, divided by the commands that one schedule takes.
const schedulesPerCall = record.BudgetEntries / 5

// store makes the changes of a catalog version in calls that each stay within the budget of a script. It stops, and returns false,
// when the last writer is neither that version nor the one that the caller has read.
func (sc *Schedules) store(ctx context.Context, prefix, lastWriter, version string, changes []scheduleChange) (complete bool, err error) {
	for len(changes) > 0 {
		args, n := []any{sc.conn.Now(), lastWriter, version, 0}, 0
		for size := 0; n < min(len(changes), schedulesPerCall) && size < record.BudgetBytes/2; n++ {
			args = append(args, changes[n].name, changes[n].record, changes[n].first)
			size += len(changes[n].record)
		}
		for _, change := range changes[:n] {
			args = append(args, change.handover)
		}
		args[3], changes = n, changes[n:]
		if answer, err := sc.conn.Repeat(ctx, "schedule", prefix+"meta", args...); err != nil || answer == "MOVED" {
			return false, err
		}
	}
	return true, nil
}

// Schedules returns the schedules that were applied, not those set at run time, with their last and next runs, sorted by name.
func (sc *Schedules) Schedules(ctx context.Context) ([]broker.ScheduleInfo, error) {
	if err := sc.dir.Load(ctx); err != nil {
		return nil, err
	}
	return sc.registry.Describe(ctx, slices.Sorted(slices.Values(sc.dir.Now().Names(broker.KindSchedule))))
}

// PauseSchedule pauses or resumes a schedule. A pause survives later applies. A resumed schedule continues with its next run time.
func (df *Definer) PauseSchedule(ctx context.Context, name string, paused bool) error {
	r := broker.Ref{Kind: broker.KindSchedule, Name: name}
	if err := df.dir.Load(ctx); err != nil {
		return err
	}
	if df.dir.Now().Get(r) == nil {
		return df.schedules.registry.Pause(ctx, name, paused)
	}
	_, err := df.change(ctx, broker.Origin{}, false, func(p *plan) error {
		if p.was.Get(r) == nil {
			return near.NotFound(broker.ErrUnknownEntity, r, df.conn.Namespace(), p.was.Names(r.Kind))
		}
		m := p.was.Mark(r)
		if m.Paused == paused {
			return nil
		}
		m.Paused = paused
		p.set = append(p.set, entityWrite{catalog.MarkField(r), m})
		if paused {
			p.tell("schedule_paused", r)
		} else {
			p.tell("schedule_resumed", r)
		}
		return nil
	})
	if err != nil {
		return err
	}
	known := df.dir.Now()
	return df.schedules.ArmQueueSchedules(ctx, known.QueueArming(name), known)
}

// scheduleRecord is a schedule as its queue stores it.
func scheduleRecord(s broker.Schedule) string {
	fields := []string{record.Cron(s.Cron, s.Zone), record.Escape(s.To), record.Escape(scheduleType(s)), scheduleKey(s.Name)}
	if s.Overlap == broker.OverlapSkip {
		fields = append(fields, record.Escape(s.Body), s.Overlap)
	} else if s.Body != "" {
		fields = append(fields, record.Escape(s.Body))
	}
	return strings.Join(fields, "|")
}

func scheduleType(s broker.Schedule) string {
	if s.Type == broker.TypeDefault {
		return ""
	}
	return s.Type
}

// scheduleKey is the end of the handles of a schedule's dialogs: 12 hexadecimal digits made from its name.
func scheduleKey(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:6])
}
