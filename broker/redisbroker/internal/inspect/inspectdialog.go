package inspect

import (
	"cmp"
	"context"
	"slices"
	"sort"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/dialog"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// Conversations shows both sides of a conversation, with their waiting and retained messages.
type Conversations struct {
	conn      *conn.Client
	dir       *catalog.Directory
	endpoints *catalog.Endpoints
	promoter  *promote.Promoter
	dialogs   *dialog.Dialogs
	messages  *Messages
}

// NewConversations returns a Conversations. Its only side effect is to promote due messages.
func NewConversations(conn *conn.Client, dir *catalog.Directory, endpoints *catalog.Endpoints, promoter *promote.Promoter, dialogs *dialog.Dialogs, messages *Messages) *Conversations {
	return &Conversations{conn: conn, dir: dir, endpoints: endpoints, promoter: promoter, dialogs: dialogs, messages: messages}
}

// InspectDialog implements model.DialogInspector.
func (c *Conversations) InspectDialog(ctx context.Context, handle string, limit int) ([]broker.DialogSide, error) {
	if record.IsHandle(handle) && handle == model.ConversationID(handle) {
		var err error
		if handle, err = c.sideOf(ctx, handle); err != nil {
			return nil, err
		}
	}
	q, err := c.dir.QueueOfHandle(ctx, handle)
	if err != nil {
		return nil, err
	}
	near, ok, err := c.dialogSide(ctx, q, handle, limit)
	if err != nil || !ok {
		return nil, cmp.Or(err, endedOrUnknown(handle, q))
	}
	if err := c.dialogs.FindJob(ctx, &near); err != nil {
		return nil, err
	}
	sides := []broker.DialogSide{near}
	if near.FarHandle == "" {
		return sides, nil
	}
	if q, err = c.dir.QueueOfHandle(ctx, near.FarHandle); err != nil {
		return sides, nil //nolint:nilerr // the far queue is gone: there is nothing to show of it
	}
	far, ok, err := c.dialogSide(ctx, q, near.FarHandle, limit)
	if ok {
		sides = append(sides, far)
	}
	return sides, err
}

// InspectWorkflowDialog is InspectDialog for a conversation that a workflow of that queue has begun. It lists no messages, and searches no other queue.
func (c *Conversations) InspectWorkflowDialog(ctx context.Context, queue, id string) ([]broker.DialogSide, error) {
	entry, err := c.dir.QueueEntry(ctx, queue)
	if err != nil {
		return nil, err
	}
	return c.InspectDialog(ctx, record.Handle(entry.Number, id, record.Initiator), 0)
}

func (c *Conversations) dialogSide(ctx context.Context, queue, handle string, limit int) (broker.DialogSide, bool, error) {
	var s broker.DialogSide
	p := c.conn.Keys().Prefix(queue)
	if err := c.promoter.Promote(ctx, p); err != nil {
		return s, false, err
	}
	e, ok, err := c.dialogs.Lookup(ctx, queue, handle)
	if err != nil || !ok {
		return s, false, err
	}
	s.Endpoint = e
	if s.QueueStatus, err = catalog.ReadStatus(ctx, c.conn.Redis(), p).Result(); err != nil {
		return s, false, c.conn.Fault("look at queue "+queue, err)
	}
	if s.ParkedBy, err = c.messages.parkedBy(ctx, p, e.Group); err != nil {
		return s, false, err
	}
	if limit > 0 && e.Group != "" {
		if s.GroupState, err = c.dialogs.GroupState(ctx, p, record.DialogGroup(e.Group)); err != nil {
			return s, false, err
		}
	}
	if s.Messages, err = c.waitingOf(ctx, p, handle, min(e.Waiting, int64(limit))); err != nil {
		return s, false, err
	}
	sort.Slice(s.Messages, func(i, j int) bool { return s.Messages[i].SequenceNumber < s.Messages[j].SequenceNumber })
	s.Messages = s.Messages[:min(len(s.Messages), limit)]
	if err := c.messages.fillPeeked(ctx, p, s.Messages); err != nil {
		return s, false, err
	}
	return s, true, c.fillTransit(ctx, p, &s, limit)
}

// fillTransit adds what this side has in the transmission queue, and why it waits.
func (c *Conversations) fillTransit(ctx context.Context, prefix string, s *broker.DialogSide, limit int) error {
	if s.InTransmission == 0 {
		return nil
	}
	target := record.Escape(s.FarService)
	txs, err := c.conn.Redis().HGet(ctx, prefix+"txs", target).Result()
	if err != nil && !server.IsNil(err) {
		return c.conn.Fault("look at a transmission queue", err)
	}
	s.NextTry, s.TransmitStatus = record.ParseTransmission(txs)
	want := min(s.InTransmission, int64(limit))
	return c.messages.eachPage(ctx, prefix+"tx:"+target, "-", unsizedPage, func(page []redis.XMessage) (bool, error) {
		for _, e := range page {
			f := func(k string) string { v, _ := e.Values[k].(string); return v }
			if f("from") == s.Handle && f("k") != "A" && int64(len(s.Transit)) < want {
				s.Transit = append(s.Transit, c.inTransit(s, f))
			}
		}
		return int64(len(s.Transit)) < want, nil
	})
}

// inTransit decodes one entry of a transmission stream as a message to the far side.
func (c *Conversations) inTransit(s *broker.DialogSide, f func(string) string) broker.Message {
	m := broker.Message{
		Kind: broker.Kind((f("k") + "S")[0]), Conversation: s.FarHandle, MessageSeq: record.Int(f("seq")), Status: broker.StatusInTransit,
		Service: s.FarService, FarService: s.Service, Contract: s.Contract, Priority: 5, Body: []byte(f("body")),
	}
	if rest, ok := record.ParseRest(f("rest")); ok {
		m.MessageID, m.Type = record.Unescape(rest.ID), record.Unescape(rest.Type)
		record.DecodeContent(&m, rest.Properties, m.Body)
	} else {
		m.Type = record.Unescape(f("rest"))
	}
	m.Type = cmp.Or(m.Type, broker.TypeDefault)
	m.Validation = c.dir.Letter(&m)
	return m
}

// sideOf returns a handle of the conversation with that id, preferring the initiator's. A handle differs from the id in starting with its
// queue's number.
func (c *Conversations) sideOf(ctx context.Context, id string) (string, error) {
	queues, err := c.dir.QueueNames(ctx)
	if err != nil {
		return "", err
	}
	target := ""
	for some := range slices.Chunk(queues, QueuesTogether) {
		handles, found := make([]string, 0, 2*len(some)), make([]*redis.BoolCmd, 0, 2*len(some))
		_, err := c.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
			for _, q := range some {
				e, err := c.dir.QueueEntry(ctx, q)
				if err != nil {
					continue // deleted meanwhile
				}
				for _, role := range []string{record.Initiator, record.Target} {
					h := record.Handle(e.Number, id, role)
					handles, found = append(handles, h), append(found, pipe.HExists(ctx, c.conn.Keys().Prefix(q)+"ep", h))
				}
			}
			return nil
		})
		if err != nil {
			return "", c.conn.Fault("look for conversation "+id, err)
		}
		for i, h := range handles {
			if found[i].Val() && h[14] == '4' {
				return h, nil
			} else if found[i].Val() {
				target = h
			}
		}
	}
	if target == "" {
		return "", broker.ErrUnknownConversation.With("neither side of %s is known", id).WithHint(": parley dialog list shows those there are")
	}
	return target, nil
}
