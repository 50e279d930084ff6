package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/server/console/internal/view"
)

type tracePage struct {
	ID        string
	Queue     string // where it began
	State     searchState
	JobQueues map[string]bool
	view.Waterfall
}

func (v *visit) traceKey() string {
	return fmt.Sprintf("%q", []any{v.user.Name, v.user.Scopes, strings.TrimSpace(v.Param("id")), v.Param("queue"), v.Param("seq")})
}

func showTrace(v *visit) error {
	p := tracePage{ID: strings.TrimSpace(v.Param("id"))}
	if p.ID == "" {
		return listAttempts(v)
	}
	seq, err := v.number("seq")
	if err != nil {
		return err
	}
	a, user, req := v.admin, *v.user, api.TraceRequest{ID: p.ID, Queue: v.Param("queue"), SequenceNumber: seq}
	// The version differs at every view: nothing cheap tells whether a trace has grown.
	found, state := v.traces.get(v.background, v.traceKey(), time.Now().String(), func(ctx context.Context, publish func([]api.TraceStep)) error {
		steps, err := a.Trace(admin.WithPrincipal(ctx, user), req, nil)
		if publish(steps); errors.Is(err, broker.ErrUnknownMessage) {
			return nil
		}
		return err
	})
	if p.State = state; state.err != nil {
		return state.err
	}
	if state.Complete() {
		p.Waterfall = view.NewWaterfall(found)
	}
	s, err := v.snapshot()
	if err != nil {
		return err
	}
	p.Queue, p.JobQueues = req.Queue, map[string]bool{}
	for _, step := range found {
		q := s.byName[step.Queue]
		p.Queue = cmp.Or(p.Queue, step.Queue)
		p.JobQueues[step.Queue] = q != nil && q.Info.Jobs.On()
	}
	return v.render("trace", "traces", "Trace of "+p.ID, p)
}

func controlTrace(v *visit) error {
	v.traces.control(v.traceKey(), v.Param("action"))
	return v.redirect(v.returnURL())
}
