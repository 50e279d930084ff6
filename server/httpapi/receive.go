package httpapi

import (
	"context"
	"encoding/json"
	"errors"

	"parley/api"
	"parley/server/httpapi/internal/param"
)

type receiveInput struct {
	Max             int            `query:"max" default:"1" minimum:"1" maximum:"100" doc:"Largest number of messages"`
	Wait            param.Duration `query:"wait" doc:"How long to wait for the first message, such as 20s; default 0s, at most 5m"`
	Session         string         `query:"session" doc:"Only this session"`
	NextSession     bool           `query:"next_session" doc:"Only the next session that has messages"`
	Conversation    string         `query:"conversation" doc:"Only the conversation with this handle"`
	Group           string         `query:"group" doc:"Only this conversation group"`
	SequenceNumbers []int64        `query:"sequence_number,explode" maxItems:"100" doc:"Exactly these deferred messages, all or none"`
}

type abandonRequest struct {
	Description      string                     `json:"description,omitempty" doc:"The error, kept in the message's history"`
	Delay            param.Duration             `json:"delay,omitzero" doc:"Replaces the queue's retry backoff"`
	Properties       map[string]json.RawMessage `json:"properties,omitempty" doc:"Properties to set"`
	RemoveProperties []string                   `json:"remove_properties,omitempty"`
}

type deadLetterRequest struct {
	Reason      string `json:"reason,omitempty"`
	Description string `json:"description,omitempty"`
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
	add(g, lock+"dead-letter", route{id: "deadLetter", summary: "Dead-letter a received message", need: api.PermissionListen, scope: scopeDeadLetter},
		func(ctx context.Context, c *call, in *optionalBody[deadLetterRequest]) (api.Settled, error) {
			return h.settle(ctx, c, api.Settlement{Action: api.ActionDeadLetter, Reason: in.value().Reason, Description: in.value().Description})
		})
	add(g, lock+"renew", route{id: "renew", summary: "Extend a lock by the queue's lock_duration", need: api.PermissionListen, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *none) (api.Settled, error) {
			return h.client.Renew(ctx, c.entity(), c.param("lock_token"))
		})
}

func (h *Handler) receive(ctx context.Context, c *call, in *receiveInput) (list[api.Message], error) {
	wait, err := waitOf(in.Wait, 0)
	if err != nil {
		return list[api.Message]{}, err
	}
	poll, cancel := h.untilDrained(ctx)
	defer cancel()
	messages, err := h.client.Receive(poll, api.ReceiveRequest{
		Path: c.entity(), Max: in.Max, Wait: wait, Session: in.Session, NextSession: in.NextSession, Conversation: in.Conversation, Group: in.Group,
		SequenceNumbers: in.SequenceNumbers,
	})
	switch {
	case ctx.Err() != nil: // the client has gone, or its token was revoked
		h.release(ctx, messages)
		return list[api.Message]{}, ctx.Err()
	case errors.Is(err, context.Canceled): // the host is draining
		err = nil
	case len(messages) > 0:
		c.undelivered = func() { h.release(ctx, messages) }
	}
	return listOf(messages, err)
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
	var changed api.Outgoing
	if err := addProperties(&changed, req.Properties); err != nil {
		return api.Settled{}, err
	}
	s := api.Settlement{
		Action: api.ActionAbandon, Description: req.Description,
		Properties: changed.Properties, PropertyTypes: changed.PropertyTypes, RemoveProperties: req.RemoveProperties,
	}
	if req.Delay.Set {
		s.Delay = &req.Delay.Value
	}
	return h.settle(ctx, c, s)
}

func (h *Handler) settle(ctx context.Context, c *call, s api.Settlement) (api.Settled, error) {
	return h.client.Settle(ctx, api.SettleRequest{Path: c.entity(), LockToken: c.param("lock_token"), Settlement: s})
}
