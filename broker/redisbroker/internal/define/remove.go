package define

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/deadletter"
	"parley/broker/redisbroker/internal/dialog"
	"parley/broker/redisbroker/internal/inspect"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Retirer takes queues and services out of use when their definitions are removed.
type Retirer struct {
	conn        *conn.Client
	dialogs     *dialog.Dialogs
	queues      *inspect.Queues
	deadletters *deadletter.DeadLetters
	status      *Status

	// Transmit moves what waits in the transmission queue at a key prefix, as far as its targets take it. It is set after NewRetirer.
	Transmit func(ctx context.Context, prefix string, isAwaited func(queue string) bool) error
	// ForgetNames is access.Tokens.ForgetNames. It is set after NewRetirer too.
	ForgetNames func(ctx context.Context, entities, plugins []string) error
}

// NewRetirer returns a Retirer for the queues of a server.
func NewRetirer(conn *conn.Client, dialogs *dialog.Dialogs, queues *inspect.Queues, deadletters *deadletter.DeadLetters, status *Status) *Retirer {
	return &Retirer{conn: conn, dialogs: dialogs, queues: queues, deadletters: deadletters, status: status}
}

// Defined returns all definitions of the namespace, each kind sorted by name.
func (df *Definer) Defined(ctx context.Context) (broker.Definitions, error) {
	if err := df.dir.Load(ctx); err != nil {
		return broker.Definitions{}, err
	}
	return df.dir.Now().Definitions(), nil
}

// Remove deletes one definition other than a queue (see DeletePlanned). It returns ErrInUse, naming the definitions that refer to it, or
// ErrUnknownEntity. Removing a service ends its conversations: its messages are deleted, and the far sides get an Error -8470 (SV-3).
func (df *Definer) Remove(ctx context.Context, r broker.Ref) error {
	return df.remove(ctx, r, func(*plan) {})
}

// DeletePlanned removes a queue, its sub-queues and all their messages. It returns ErrQueueInUse and changes nothing if messages arrived since
// PlanPurge, or if a receiver holds messages and held is false.
func (df *Definer) DeletePlanned(ctx context.Context, seen broker.PurgePlan, held bool) error {
	seen.Path = broker.EntityName(seen.Path)
	return df.remove(ctx, broker.Ref{Kind: broker.KindQueue, Name: seen.Path}, func(p *plan) {
		p.force, p.purge = held, map[string]broker.PurgePlan{seen.Path: seen}
	})
}

func (df *Definer) remove(ctx context.Context, r broker.Ref, how func(*plan)) error {
	p, err := df.change(ctx, broker.Origin{}, false, func(p *plan) error {
		how(p)
		if p.was.Get(r) != nil {
			p.remove(r)
		}
		if _, _, isSubscription := broker.SplitSubscription(r.Name); isSubscription { // its max_size may have capped its topic's deliveries
			p.planDeliverySizes(&broker.Definitions{})
			p.resizeOthers()
		}
		return nil
	})
	if err != nil {
		return err
	}
	if len(p.gone) > 0 {
		return df.carryOut(ctx, p, p.was.Touched(r))
	}
	if p.was.Mark(r).Removed != 0 { // an earlier removal may have been interrupted after its first step
		p.gone = append(p.gone, r)
		err = df.carryOut(ctx, p, nil)
	}
	return errors.Join(err, df.dir.NotFound(broker.ErrUnknownEntity, r.Kind, r.Name))
}

// retire disables the queues to be removed, so that they accept no more messages, and saves their previous status in retired. Unless forced,
// it fails if a queue received messages since the plan was made, or a receiver holds some.
func (rt *Retirer) retire(ctx context.Context, p *plan, retired map[string]broker.QueueStatus) error {
	for _, r := range p.goneOf(broker.KindQueue) {
		q, err := rt.queues.Queue(ctx, r.Name)
		if err != nil && !errors.Is(err, broker.ErrUnknownEntity) { // its keys may be gone from Redis, while its entry is left
			return err
		}
		if err := rt.checkArchiveMoved(ctx, &q.QueueSettings); err != nil {
			return err
		}
		if err := rt.retireOne(ctx, p, &q, r.Name, retired); err != nil {
			return err
		}
		p.tell("queue_deleted", r, "messages", q.Counts.Total)
		p.weigh(r, q.Counts.Total)
	}
	if err := rt.endWorkflowDialogs(ctx, p); err != nil {
		return err
	}
	return rt.narrowTokens(ctx, p)
}

// narrowTokens precedes the change of the catalog, which frees the names for successors. A plugin whose first deploy is withdrawn keeps its tokens.
func (rt *Retirer) narrowTokens(ctx context.Context, p *plan) error {
	var queues, plugins []string
	for _, r := range p.goneOf(broker.KindQueue) {
		queues = append(queues, r.Name)
	}
	if len(queues) == 0 || p.isForPlugins && !p.force {
		return nil
	}
	if p.isForPlugins {
		plugins = queues
	}
	return rt.ForgetNames(ctx, queues, plugins)
}

// endWorkflowDialogs gives an Error to the services of the workflows that are about to be deleted with their queues.
func (rt *Retirer) endWorkflowDialogs(ctx context.Context, p *plan) error {
	for _, r := range p.goneOf(broker.KindQueue) {
		if q, _ := p.was.Queue(r.Name); !q.Settings.Jobs.On() {
			continue
		}
		if err := rt.endService(ctx, record.WorkflowService+r.Name, r.Name); err != nil {
			return err
		}
		services := p.was.ServicesByQueue()
		if err := rt.Transmit(ctx, rt.conn.Keys().Prefix(r.Name), func(queue string) bool { return len(services[queue]) > 0 }); err != nil {
			return err
		}
	}
	return nil
}

// checkArchiveMoved rejects the deletion of a queue whose database lacks part of its archive.
func (rt *Retirer) checkArchiveMoved(ctx context.Context, q *broker.QueueSettings) error {
	if q.ArchiveDatabase == "" {
		return nil
	}
	stream := rt.conn.Keys().Prefix(q.Name) + "archive"
	rows, rowsErr := rt.conn.Redis().XLen(ctx, stream).Result()
	endings, endingsErr := rt.conn.Redis().ZCard(ctx, stream+":order").Result()
	if rows+endings == 0 {
		return rt.conn.Fault("read the archive", cmp.Or(rowsErr, endingsErr))
	}
	return broker.ErrQueueInUse.With("part of the archive of queue %q is not yet in database %s; nothing was deleted. "+
		"Let a host move it, which takes the database's horizon with archive_retention at 0s, or remove archive_database to discard it", q.Name, q.ArchiveDatabase)
}

// weigh adds to the plan how many messages are deleted with each queue.
func (rt *Retirer) weigh(ctx context.Context, p *plan) error {
	for _, r := range p.goneOf(broker.KindQueue) {
		q, err := rt.queues.Queue(ctx, r.Name)
		if err != nil && !errors.Is(err, broker.ErrUnknownEntity) {
			return err
		}
		p.weigh(r, q.Counts.Total)
	}
	return nil
}

func (rt *Retirer) retireOne(ctx context.Context, p *plan, q *broker.QueueInfo, name string, retired map[string]broker.QueueStatus) error {
	last, force := "", ""
	if p.force {
		force = "f"
	}
	switch seen, ok := p.purge[name]; {
	case ok && seen.Last != model.AnyNumber:
		last = record.ProvenNumber(seen.Last, seen.Numbering)
	case !ok:
		if q.Counts.Total > 0 {
			return broker.ErrQueueInUse.With("queue %q has %d messages; purge it first", name, q.Counts.Total)
		}
		now, err := rt.deadletters.PlanPurge(ctx, name)
		if err != nil {
			return err
		}
		last = strconv.FormatInt(now.Last, 10)
	}
	a, err := rt.conn.RepeatStrings(ctx, "retire", rt.conn.Keys().Prefix(name)+"meta", rt.conn.Now(), last, force, "")
	switch {
	case err != nil:
		return err
	case a[0] == record.Renumbered:
		return record.RenumberedError(name)
	case a[0] == "NEWS":
		return broker.ErrQueueInUse.With("queue %q got messages since it was looked at; nothing was deleted", name)
	case a[0] == "HELD":
		return broker.ErrQueueInUse.With("receivers hold messages of queue %q; nothing was deleted", name)
	case a[0] == "DONE" && retired[name] == "":
		retired[name] = broker.QueueStatus(a[1])
	}
	return nil
}

// reopen restores the previous status of queues that were not deleted after all.
func (rt *Retirer) reopen(ctx context.Context, retired map[string]broker.QueueStatus) {
	for name, was := range retired {
		if err := rt.status.Enable(ctx, name, was, ""); err != nil {
			rt.conn.Log("a queue that was to be deleted stays disabled; enable it", "queue", name, "error", err)
		}
	}
}

// serviceDropped is the error code that a conversation's far side gets when its service is removed (SV-3).
const serviceDropped = -8470

// endService ends the conversations of a removed service: their waiting messages are deleted, and the far sides get an Error. queue is the
// service's queue, or "" if unknown. The route is deleted last, so that an interruption can be detected.
func (rt *Retirer) endService(ctx context.Context, name, queue string) error {
	var open []string
	err := rt.dialogs.Endpoints(ctx, queue, "", func(e broker.Endpoint) bool {
		if e.Service == name && e.State != broker.StateClosed {
			open = append(open, e.Handle)
		}
		return true
	})
	if err != nil && !errors.Is(err, broker.ErrUnknownEntity) { // its queue may be gone too
		return err
	}
	for _, h := range open {
		eff := model.Effect{Kind: model.EffectEnd, Conversation: h, Code: serviceDropped, Text: "The service " + name + " has been dropped."}
		err := rt.dialogs.Verb(ctx, h, eff, serviceWait)
		if err != nil && !errors.Is(err, broker.ErrUnknownConversation) && !errors.Is(err, broker.ErrConversationState) {
			return fmt.Errorf("service %q is removed, but not all of its conversations are ended; repeat this: %w", name, err)
		}
	}
	return rt.conn.Fault("remove service "+name, rt.conn.Redis().HDel(ctx, rt.conn.Keys().Key("services"), record.Escape(name)).Err())
}

// serviceWait is how long the end of a service waits for a reader that holds one of its conversations.
const serviceWait = 10 * time.Second
