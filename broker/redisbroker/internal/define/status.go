package define

import (
	"context"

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

// NewStatus returns one that tells hub when what waited may be tried again.
func NewStatus(hub *wake.Hub, conn *conn.Client, dir *catalog.Directory) *Status {
	return &Status{hub: hub, conn: conn, dir: dir}
}

// SetStatus implements broker.QueueAdmin.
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

// Enable switches a queue, only if its epoch is still epoch ("": whatever it is), and has what waits to be sent there tried at once.
func (st *Status) Enable(ctx context.Context, name string, s broker.QueueStatus, epoch string) error {
	v, err := st.conn.Repeat(ctx, "status", st.conn.Keys().Prefix(name)+"meta", st.conn.Now(), string(s), epoch, record.Escape(st.conn.Actor(ctx)))
	if err != nil {
		return st.conn.Fault("switch queue "+name, err)
	}
	if v == "NOENT" {
		return broker.ErrUnknownEntity.With("queue %q is gone from Redis", name)
	}
	if !s.CanSend() {
		return nil
	}
	targets := []string{"queue:" + record.Escape(name)}
	for _, svc := range st.dir.Now().ServicesByQueue()[name] {
		targets = append(targets, record.Escape(svc))
	}
	return st.retryTransmissions(ctx, targets)
}

// retryTransmissions makes everything that waits for a target be tried at once: its queue was turned on, or its service appeared.
func (st *Status) retryTransmissions(ctx context.Context, targets []string) error {
	for _, q := range st.dir.Now().QueueNames() {
		p := st.conn.Keys().Prefix(q)
		for _, t := range targets {
			a, err := st.conn.RepeatStrings(ctx, "txnow", p+"meta", st.conn.Now(), t)
			if err != nil {
				return err
			}
			if a[0] == "1" {
				st.hub.HintDue(p, promote.AtOnce)
			}
		}
	}
	return nil
}
