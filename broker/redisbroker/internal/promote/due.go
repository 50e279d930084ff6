package promote

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/publish"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Promoter makes due work deliverable: scheduled messages, ended backoffs, timers, and the messages of dead readers.
type Promoter struct {
	conn   *conn.Client
	dir    *catalog.Directory
	topics *publish.Publisher

	// Reaped is called with each attempt that Promote reaps, since no maintenance report includes it.
	Reaped atomic.Pointer[func(*model.DeadAttempt)]
}

// New returns a Promoter for the queues of a server.
func New(conn *conn.Client, dir *catalog.Directory, topics *publish.Publisher) *Promoter {
	return &Promoter{conn: conn, dir: dir, topics: topics}
}

// Promote makes a queue's due messages deliverable, so that receive, peek and counts are correct without a running host. For a subscription it promotes its
// topic too.
func (pr *Promoter) Promote(ctx context.Context, prefix string) error {
	if err := pr.PromoteTopic(ctx, prefix); err != nil {
		return err
	}
	var rep model.MaintenanceReport
	err := pr.dueAll(ctx, prefix, &rep)
	if observe := pr.Reaped.Load(); observe != nil {
		for i := range rep.DeadReaders {
			(*observe)(&rep.DeadReaders[i])
		}
	}
	return err
}

// DueReply is the reply of the due script.
type DueReply struct {
	Next      int64 // ms; 0: never
	Promoted  int
	More      bool // more is due than this call promoted
	onlyRuns  bool // all that is left are run-time schedules
	now       time.Time
	SetBack   bool // the clock was set back after a cron time was armed
	Transmits bool // something waits for transmission
	Blocked   []broker.BlockedTask
	Holds     string // the request for reviewHolds, or ""
	Dead      []string
	Fired     []string // four strings each, see rearm
}

// dueHead is the number of fixed values before the names in the due script's reply.
const dueHead = 9

// ParseDue reads a reply of due; ok is false when there is no such queue.
func ParseDue(a []string) (d DueReply, ok bool) {
	if len(a) < dueHead {
		return d, false
	}
	d.Next, _ = strconv.ParseInt(a[0], 10, 64)
	d.Promoted, _ = strconv.Atoi(a[1])
	dead, _ := strconv.Atoi(a[3])
	d.More, d.now, d.SetBack, d.Transmits = a[2] != "0", record.Time(a[4]), a[5] == "1", a[6] == "1"
	d.onlyRuns = a[2] == "2"
	d.Blocked, d.Holds = record.ParseBlocked(a[7]), a[8]
	d.Dead, d.Fired = a[dueHead:dueHead+dead], a[dueHead+dead:]
	return d, true
}

// dueAll calls due until nothing more is due. It leaves a burst of run-time schedules to maintenance, since that may never end.
func (pr *Promoter) dueAll(ctx context.Context, prefix string, rep *model.MaintenanceReport) error {
	for pace := new(Pace); ; pace.Yield(ctx, pr.conn, prefix) {
		done := pace.Measure()
		a, err := pr.conn.RepeatStrings(ctx, "due", prefix+"meta", pr.conn.Now(), pr.conn.Direct(), pace.Limit())
		done()
		d, ok := ParseDue(a)
		if err != nil || !ok {
			return err
		}

		if err := pr.FollowDue(ctx, prefix, &d, rep); err != nil {
			return err
		}
		if (!d.More || d.onlyRuns) && len(d.Dead) == 0 {
			return nil
		}
	}
}

// FollowDue does what due cannot do itself: it reaps the dead readers that due named, reviews holds, and re-arms repeating timers.
func (pr *Promoter) FollowDue(ctx context.Context, prefix string, d *DueReply, rep *model.MaintenanceReport) error {
	strandedUntil := pr.strandedUntil(ctx, prefix, d.Dead)
	for _, name := range d.Dead {
		if err := pr.reap(ctx, prefix, name, strandedUntil, rep); err != nil {
			return err
		}
	}
	if d.Holds != "" {
		if err := pr.reviewHolds(ctx, prefix, d.Holds, rep); err != nil {
			return err
		}
	}
	if err := pr.rearm(ctx, prefix, d.now, d.Fired); err != nil || !d.SetBack {
		return err
	}
	return pr.replan(ctx, prefix, d.now)
}

// reap releases a dead reader's messages and counts their attempts.
func (pr *Promoter) reap(ctx context.Context, prefix, name, strandedUntil string, rep *model.MaintenanceReport) error {
	lock := record.IsToken(name)
	a, err := pr.conn.RepeatStrings(ctx, "reap", prefix+"meta", pr.conn.Now(), name, pr.conn.Direct(), record.Flag(lock), pr.conn.ExcusedLeases(prefix), strandedUntil)
	if err != nil {
		return err
	}
	for i := 1; i+3 < len(a); i += 4 {
		d := model.DeadAttempt{Queue: pr.conn.Keys().PathOf(prefix), Reader: name, Uncertain: a[i+3] == "uncertain"}
		var ok bool
		if d.Message, ok = record.DecodeHead(a[i], a[i+1]); ok {
			d.Message.Validation = pr.dir.Letter(&d.Message)
		}
		n, _, _ := strings.Cut(a[i+2], ",")
		d.Message.DeliveryCount, _ = strconv.Atoi(n)
		if lock {
			d.Token = strings.TrimPrefix(name, record.TokenReader(""))
			d.ReceivedAt = record.LockTokenTime(d.Token)
		}
		switch a[i+3] {
		case "excused":
			d.Consequence = model.Lost
		case "bury":
			d.Consequence = model.DeadLettered
		case "trip":
			d.Consequence = model.QueueTurned
		default:
			d.Consequence = model.RolledBack
		}
		rep.DeadReaders = append(rep.DeadReaders, d)
	}
	return nil
}

// AtOnce is a timestamp, in ms, that is in the past on every clock.
const AtOnce = 1

// DueAtOnce is how many messages of each kind one call may promote when there are few queues to call for.
const DueAtOnce = 500

// Rebuild recreates the consumer groups that a queue's lanes have lost.
func (pr *Promoter) Rebuild(ctx context.Context, prefix string) error {
	_, err := pr.conn.Repeat(ctx, "rebuild", prefix+"meta", pr.conn.Now())
	return pr.conn.Fault("rebuild "+pr.conn.Keys().QueueOf(prefix), err)
}
