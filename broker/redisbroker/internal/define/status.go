package define

import (
	"context"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/wake"
)

// Status turns queues on and off.
type Status struct {
	hub  *wake.Hub
	conn *conn.Client
	dir  *catalog.Directory
}

// NewStatus returns a Status that notifies hub when waiting transmissions can be retried.
func NewStatus(hub *wake.Hub, conn *conn.Client, dir *catalog.Directory) *Status {
	return &Status{hub: hub, conn: conn, dir: dir}
}

// SetStatus sets a queue's status. Turning it active restarts the poison counters from 0 (PM-4).
func (st *Status) SetStatus(ctx context.Context, name string, s broker.QueueStatus) error {
	if _, err := st.dir.QueueEntry(ctx, name); err != nil {
		return err
	}
	switch s {
	case broker.QueueActive, broker.QueueOff, broker.QueueDisabled, broker.QueueSendDisabled, broker.QueueReceiveDisabled:
	default:
		return broker.ErrInvalid.With("queue %q: status %q", name, s)
	}
	return st.Enable(ctx, name, s, "")
}

// Enable sets a queue's status if its epoch still equals epoch ("" matches any), and retries the transmissions that wait for it.
func (st *Status) Enable(ctx context.Context, name string, s broker.QueueStatus, epoch string) error {
	v, err := st.conn.Repeat(ctx, "status", st.conn.Keys().Prefix(name)+"meta", st.conn.Now(), string(s), epoch, record.Escape(st.conn.Actor(ctx)))
	if err != nil {
		return st.conn.Fault("switch queue "+name, err)
	}
	if v == "NOENT" {
		return broker.ErrUnknownEntity.With("queue %q is gone from Redis", name)
	}
	if v == partlyDeleted {
		return broker.ErrUnknownEntity.With("queue %q is partly deleted", name).WithHint("; parley apply finishes the deletion and creates it empty")
	}
	if !s.CanSend() {
		return nil
	}
	targets := []string{"queue:" + record.Escape(name), record.WorkflowService + record.Escape(name)}
	for _, svc := range st.dir.Now().ServicesByQueue()[name] {
		targets = append(targets, record.Escape(svc))
	}
	return st.retryTransmissions(ctx, st.dir.Now().QueueNames(), targets)
}

// retryTransmissions retries at once the transmissions of senders that wait for targets, because a queue was turned on or a service was created.
func (st *Status) retryTransmissions(ctx context.Context, senders, targets []string) error {
	return st.eachWaitingSender(ctx, senders, targets, st.retryFrom)
}

// eachWaitingSender calls visit with the key prefix of each sender that has something in transmission for some of targets, and with those.
func (st *Status) eachWaitingSender(ctx context.Context, senders, targets []string, visit func(ctx context.Context, prefix string, targets []string) error) error {
	if len(targets) == 0 {
		return nil
	}
	reachable := map[string]bool{}
	for _, t := range targets {
		reachable[t] = true
	}

	for _, ofNode := range st.conn.ByNode(ctx, st.conn.Keys().Prefixes(senders)) {
		for some := range slices.Chunk(ofNode, queuesPerPipeline) {
			for i, awaited := range st.conn.CallMany(ctx, "txnow", some, st.conn.Now(), "") {
				if awaited.Err != nil {
					return st.conn.Fault("retry transmissions", awaited.Err)
				}
				ready := slices.DeleteFunc(conn.ToStrings(awaited.Value), func(t string) bool { return !reachable[t] })
				if len(ready) == 0 {
					continue
				}
				if err := visit(ctx, some[i], ready); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// queuesPerPipeline keeps one round trip from delaying Redis's other clients.
const queuesPerPipeline = 200

func (st *Status) retryFrom(ctx context.Context, prefix string, targets []string) error {
	for _, t := range targets {
		a, err := st.conn.RepeatStrings(ctx, "txnow", prefix+"meta", st.conn.Now(), t)
		if err != nil {
			return err
		}
		if a[0] == "1" {
			st.hub.HintDue(prefix, promote.AtOnce)
		}
	}
	return nil
}
