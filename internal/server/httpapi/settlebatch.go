package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"

	"parley/api"
	"parley/internal/model/workernote"
	"parley/internal/text/timestamp"
)

const (
	actionRenew = "renew"
	// concurrentRenewals bounds the Redis connections that one batch takes: each renewal is a call of its own.
	concurrentRenewals = 8
)

type settleBatchRequest struct {
	Items []settlementInput `json:"items" nullable:"false" minItems:"1" maxItems:"100"`
}

type settlementInput struct {
	LockToken   string  `json:"lock_token"`
	Action      string  `json:"action" enum:"complete,abandon,postpone,dead-letter,defer,release,renew"`
	Description string  `json:"description,omitempty" doc:"With abandon, postpone and dead-letter: the error"`
	Reason      string  `json:"reason,omitempty" doc:"With dead-letter"`
	Delay       *string `json:"delay,omitempty" doc:"With abandon and postpone: replaces the backoff"`
	Result      *string `json:"result,omitempty" doc:"With complete: the job's result"`
	Cause       string  `json:"cause,omitempty" doc:"With abandon and dead-letter: the error as JSON, for the job's parent workflow"`
	Progress    *string `json:"progress,omitempty" doc:"With renew: the job's progress"`

	Properties map[string]json.RawMessage `json:"properties,omitempty" doc:"With abandon and dead-letter: properties to set"`
}

type settledBatch struct {
	Items []settledItem `json:"items" nullable:"false"`
	Time  api.Time      `json:"time" doc:"The broker's time, to compare locked_until with"`
}

type settledItem struct {
	Outcome     string   `json:"outcome,omitempty" doc:"As the route for one lock answers; absent after an error"`
	LockedUntil api.Time `json:"locked_until,omitzero" doc:"After a renewal"`
	Error       *problem `json:"error,omitempty"`
}

func (h *Handler) settleBatch(ctx context.Context, c *call, in *body[settleBatchRequest]) (settledBatch, error) {
	c.worker(true).note(ctx, workernote.Note{})
	items := in.Body.Items
	settled, errs := make([]api.Settled, len(items)), make([]error, len(items))
	mayDeadLetter := sync.OnceValue(func() error { return h.admin.AuthorizeDeadLetter(ctx, c.principal, api.PermissionListen, c.entity()) })
	var requests []api.SettleRequest
	var places []int
	var renewals sync.WaitGroup
	slots := make(chan struct{}, concurrentRenewals)
	for i, item := range items {
		var settlement api.Settlement
		if settlement, errs[i] = item.settlement(); errs[i] == nil && item.Action == string(api.ActionDeadLetter) {
			errs[i] = mayDeadLetter()
		}
		switch {
		case errs[i] != nil:
		case item.Action == actionRenew:
			slots <- struct{}{}
			renewals.Go(func() {
				settled[i], errs[i] = h.renew(ctx, c.entity(), item)
				<-slots
			})
		default:
			requests, places = append(requests, api.SettleRequest{Path: c.entity(), LockToken: item.LockToken, Settlement: settlement}), append(places, i)
		}
	}
	renewals.Wait()
	stacks := stackTraces{}
	for _, r := range requests {
		stacks.add(r.LockToken, r.Settlement.Cause)
	}
	defer h.keepStacks(ctx, c, stacks)()
	results, failures := h.admin.SettleMany(c.worker(false).acting(ctx), requests)
	for k, i := range places {
		settled[i], errs[i] = results[k], failures[k]
	}

	answer := settledBatch{Items: make([]settledItem, len(items))}
	for i, err := range errs {
		if err == nil {
			answer.Items[i] = settledItem{Outcome: settled[i].Outcome, LockedUntil: settled[i].LockedUntil}
		} else {
			answer.Items[i].Error = c.describe(err)
		}
	}
	if !slices.ContainsFunc(answer.Items, func(item settledItem) bool {
		return item.Error == nil || item.Error.Status < http.StatusInternalServerError
	}) {
		return settledBatch{}, errs[0] // so that an outage shows in the request metrics and to a load balancer
	}
	answer.Time = h.queueTime(ctx, c)
	return answer, nil
}

func (h *Handler) renew(ctx context.Context, path string, item settlementInput) (api.Settled, error) {
	if item.Progress != nil {
		return h.admin.RenewWithProgress(ctx, path, item.LockToken, []byte(*item.Progress))
	}
	return h.admin.Renew(ctx, path, item.LockToken)
}

// check rejects the fields that the action would ignore and that api.Settlement does not check.
func (s *settlementInput) check() error {
	takesDescription := slices.Contains([]api.Action{api.ActionAbandon, api.ActionPostpone, api.ActionDeadLetter}, api.Action(s.Action))
	switch {
	case s.Description != "" && !takesDescription:
		return invalid("a description is only valid with abandon, postpone and dead-letter")
	case s.Cause != "" && s.Action == actionRenew:
		return invalid("renew takes no cause")
	case s.Progress != nil && s.Action != actionRenew:
		return invalid("progress is only valid with renew")
	case s.Action == actionRenew && (s.Reason != "" || s.Delay != nil || s.Result != nil || len(s.Properties) > 0):
		return invalid("renew takes no reason, delay, result or properties")
	}
	return nil
}

func (s *settlementInput) settlement() (api.Settlement, error) {
	if err := s.check(); err != nil {
		return api.Settlement{}, err
	}
	settlement := api.Settlement{Action: api.Action(s.Action), Description: s.Description, Reason: s.Reason, Cause: s.Cause}
	if s.Delay != nil {
		delay, err := timestamp.ParseDuration(*s.Delay)
		if err != nil {
			return api.Settlement{}, invalid("delay %v", err)
		}
		settlement.Delay = &delay
	}
	if s.Result != nil {
		settlement.Result = append([]byte{}, *s.Result...)
	}
	err := changeProperties(&settlement, s.Properties)
	return settlement, err
}
