package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/server/httpapi/internal/param"
)

type receiveInput struct {
	Max             int            `query:"max" blank:"ok" default:"1" minimum:"1" maximum:"100" doc:"Largest number of messages"`
	Wait            param.Duration `query:"wait" blank:"ok" doc:"How long to wait for the first message, such as 20s; default 0s, at most 5m"`
	Prefetch        int            `query:"prefetch" minimum:"0" maximum:"100" doc:"How many of max would wait for a handler. The first expiry of such a lock counts no attempt"`
	OnePerGroup     bool           `query:"one_per_group" doc:"At most one message of each session or conversation group, so that all can be handled concurrently. A queue with requires_session accepts it"`
	Session         string         `query:"session" doc:"Only this session"`
	NextSession     bool           `query:"next_session" doc:"Only the next session that has messages"`
	Conversation    string         `query:"conversation" doc:"Only the conversation with this handle"`
	Group           string         `query:"group" doc:"Only this conversation group"`
	SequenceNumbers []int64        `query:"sequence_number,explode" maxItems:"100" doc:"Exactly these deferred messages, all or none"`
	MessageIDs      []string       `query:"message_id,explode" maxItems:"100" doc:"The ids that those must have, in the same order"`
}

// listMessage is the answer to a receive. Its name is that of its schema, which generated clients use.
type listMessage struct {
	Items []api.Message `json:"items" nullable:"false"`
	Time  api.Time      `json:"time,omitzero" doc:"With items: the broker's time, to compare locked_until with"`
	Jobs  bool          `json:"are_jobs,omitempty" doc:"The items are jobs, so they take a result and progress, and can be cancelled"`
}

type postponeRequest struct {
	Description string         `json:"description,omitempty" doc:"The cause, kept in the message's history. A worker without a handler for its type begins with 'UnknownMessageType: '"`
	Delay       param.Duration `json:"delay,omitzero" doc:"Default 1s, doubling with each postponement to 5m"`
}

type abandonRequest struct {
	Description      string                     `json:"description,omitempty" doc:"The error, kept in the message's history"`
	Delay            param.Duration             `json:"delay,omitzero" doc:"Replaces the queue's retry backoff"`
	Properties       map[string]json.RawMessage `json:"properties,omitempty" doc:"Properties to set"`
	RemoveProperties []string                   `json:"remove_properties,omitempty"`
}

type deadLetterRequest struct {
	Reason           string                     `json:"reason,omitempty"`
	Description      string                     `json:"description,omitempty"`
	Properties       map[string]json.RawMessage `json:"properties,omitempty" doc:"Properties to set"`
	RemoveProperties []string                   `json:"remove_properties,omitempty"`
}

func (h *Handler) receiveRoutes() {
	g := group{h, "receive"}
	add(g, "POST /v1/queues/{queue}/receive", route{
		id: "receive", summary: "Receive messages under a lock", need: api.PermissionListen, scope: scopeEntity, waits: true,
		description: "A long poll: items is empty if nothing came within wait. Settle each message before locked_until, or it is redelivered.",
	}, h.receive)
	const lock = "POST /v1/queues/{queue}/locks/{lock_token}/"
	for _, plain := range []struct {
		action  api.Action
		summary string
	}{
		{api.ActionComplete, "Remove a received message"},
		{api.ActionDefer, "Keep a received message for a receive by sequence number"},
		{api.ActionRelease, "Return a received message without counting the delivery"},
	} {
		add(g, lock+string(plain.action), route{id: string(plain.action), summary: plain.summary, need: api.PermissionListen, scope: scopeEntity},
			func(ctx context.Context, c *call, _ *none) (api.Settled, error) {
				return h.settle(ctx, c, api.Settlement{Action: plain.action})
			})
	}
	add(g, lock+"abandon", route{id: "abandon", summary: "Fail a received message, so that it is retried", need: api.PermissionListen, scope: scopeEntity}, h.abandon)
	add(g, lock+"postpone", route{
		id: "postpone", summary: "Redeliver a received message later, without counting the delivery", need: api.PermissionListen, scope: scopeEntity,
		description: "A message that is postponed 24 hours after its first postponement is dead-lettered as RemoteUnavailable.",
	}, func(ctx context.Context, c *call, in *optionalBody[postponeRequest]) (api.Settled, error) {
		return h.settle(ctx, c, api.Settlement{Action: api.ActionPostpone, Description: in.value().Description, Delay: new(in.value().Delay.Value)})
	})
	add(g, lock+"dead-letter", route{id: "deadLetter", summary: "Dead-letter a received message", need: api.PermissionListen, scope: scopeDeadLetter},
		func(ctx context.Context, c *call, in *optionalBody[deadLetterRequest]) (api.Settled, error) {
			req := in.value()
			s := api.Settlement{Action: api.ActionDeadLetter, Reason: req.Reason, Description: req.Description, RemoveProperties: req.RemoveProperties}
			if err := changeProperties(&s, req.Properties); err != nil {
				return api.Settled{}, err
			}
			return h.settle(ctx, c, s)
		})
	add(g, lock+"renew", route{id: "renew", summary: "Extend a lock by the queue's lock_duration", need: api.PermissionListen, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *none) (api.Settled, error) {
			return h.admin.Renew(ctx, c.entity(), c.param("lock_token"))
		})
	add(g, "POST /v1/queues/{queue}/settle", route{
		id: "settleBatch", summary: "Settle or renew several locks", need: api.PermissionListen, scope: scopeEntity,
		description: "Each item succeeds or fails by itself, and the answer has them in the same order. Renewals are applied first.",
	}, h.settleBatch)
	add(g, "DELETE /v1/queues/{queue}/worker", route{
		id: "removeWorker", summary: "Take the calling worker off the list of workers", need: api.PermissionListen, scope: scopeEntity,
	}, h.removeWorker)
}

func (h *Handler) receive(ctx context.Context, c *call, in *receiveInput) (listMessage, error) {
	wait, err := waitOf(in.Wait, 0)
	if err != nil {
		return listMessage{}, err
	}
	if len(in.MessageIDs) > 0 {
		if len(in.MessageIDs) != len(in.SequenceNumbers) {
			return listMessage{}, invalid("give one message_id for each sequence_number, in the same order")
		}
		ids := map[int64]string{}
		for i, seq := range in.SequenceNumbers {
			ids[seq] = in.MessageIDs[i]
		}
		ctx = broker.WithMessageIDs(ctx, ids)
	}
	poll, cancel := h.untilDrained(ctx)
	defer cancel()
	worker := c.worker(in.OnePerGroup)
	worker.waits(ctx, wait)
	messages, err := h.admin.Receive(worker.acting(poll), api.ReceiveRequest{
		Path: c.entity(), Max: in.Max, Wait: wait, Session: in.Session, NextSession: in.NextSession, Conversation: strings.ToLower(in.Conversation), Group: in.Group,
		SequenceNumbers: in.SequenceNumbers, OnePerGroup: in.OnePerGroup, Prefetch: in.Prefetch, Process: worker.process,
	})
	worker.polled(ctx, len(messages), err)
	switch {
	case ctx.Err() != nil: // the client has gone, or its token was revoked
		h.release(ctx, messages)
		return listMessage{}, ctx.Err()
	case errors.Is(err, context.Canceled): // the host is draining
		err = nil
	case len(messages) > 0:
		c.undelivered = func() { h.release(ctx, messages) }
		return listMessage{Items: messages, Time: h.queueTime(ctx, c), Jobs: messages[0].Stored.IsJob()}, err
	}
	return listMessage{Items: []api.Message{}}, err
}

// queueTime falls back on this host's clock, because the locks that it is reported with are already taken.
func (h *Handler) queueTime(ctx context.Context, c *call) api.Time {
	now, err := h.client.QueueTime(ctx, c.entity())
	if err != nil {
		now = time.Now()
	}
	return api.Time(now)
}

// release returns messages to their queue at once, without counting the delivery. If that fails, their locks expire.
func (h *Handler) release(ctx context.Context, messages []api.Message) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	for _, m := range messages {
		_ = h.client.Release(ctx, m)
	}
}

func (h *Handler) abandon(ctx context.Context, c *call, in *optionalBody[abandonRequest]) (api.Settled, error) {
	req := in.value()
	s := api.Settlement{Action: api.ActionAbandon, Description: req.Description, RemoveProperties: req.RemoveProperties}
	if err := changeProperties(&s, req.Properties); err != nil {
		return api.Settled{}, err
	}
	if req.Delay.Set {
		s.Delay = &req.Delay.Value
	}
	return h.settle(ctx, c, s)
}

func changeProperties(s *api.Settlement, properties map[string]json.RawMessage) error {
	var changed api.Outgoing
	err := addProperties(&changed, properties)
	s.Properties, s.PropertyTypes = changed.Properties, changed.PropertyTypes
	return err
}

func (h *Handler) settle(ctx context.Context, c *call, s api.Settlement) (api.Settled, error) {
	return h.admin.Settle(ctx, api.SettleRequest{Path: c.entity(), LockToken: c.param("lock_token"), Settlement: s})
}
