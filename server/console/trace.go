package console

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
)

// maxTraceRows bounds the waterfall.
const maxTraceRows = 500

// traceSearch is the result of a trace. It is written before its search is done, and read only afterwards.
type traceSearch struct{ steps []api.TraceStep }

type tracePage struct {
	ID       string
	State    searchState
	Rows     []waterfallRow
	More     int
	Start    time.Time
	Duration time.Duration
	TraceID  string
}

// waterfallRow is a step with its bar, in percent of the trace's duration.
type waterfallRow struct {
	api.TraceStep
	Indent   []struct{}
	Offset   time.Duration
	Timed    bool
	X, Width float64
	Class    string

	start, end time.Time
}

func (v *visit) traceKey() string {
	return fmt.Sprintf("%q", []any{v.user.Name, v.user.Scopes, strings.TrimSpace(v.Param("id")), v.Param("queue"), v.Param("seq")})
}

func showTrace(v *visit) error {
	p := tracePage{ID: strings.TrimSpace(v.Param("id"))}
	if p.ID == "" {
		return v.render("trace", "", "Trace", p)
	}
	seq, err := v.number("seq")
	if err != nil {
		return err
	}
	h, user, req := v.Handler, v.user, api.TraceRequest{ID: p.ID, Queue: v.Param("queue"), SequenceNumber: seq}
	// The version differs at every view: nothing cheap tells whether a trace has grown.
	found, state := v.traces.get(v, v.traceKey(), time.Now().String(), func(ctx context.Context, t *traceSearch) (err error) {
		t.steps, err = h.admin.Trace(ctx, req, user.InScope)
		if errors.Is(err, broker.ErrUnknownMessage) {
			return nil
		}
		return err
	})
	if p.State = state; state.err != nil {
		return state.err
	}
	if state.Complete() {
		p.layOut(found.steps)
	}
	return v.render("trace", "", "Trace of "+p.ID, p)
}

func controlTrace(v *visit) error {
	v.traces.control(v.traceKey(), v.Param("action"))
	return v.redirect(v.returnURL())
}

// minBarWidth keeps an instant visible, in percent.
const minBarWidth = 0.8

func (p *tracePage) layOut(steps []api.TraceStep) {
	p.More = max(len(steps)-maxTraceRows, 0)
	var end time.Time
	for _, s := range steps[:len(steps)-p.More] {
		row := waterfallRow{TraceStep: s, Indent: make([]struct{}, min(s.Depth, 12)), Class: barClass(&s)}
		if at := s.Time.Time(); !at.IsZero() {
			row.start, row.end = at.Add(-s.Duration), at
			p.Start, end = earlier(p.Start, row.start), later(end, at)
		}
		if p.Rows = append(p.Rows, row); p.TraceID == "" {
			p.TraceID = s.TraceID
		}
	}
	p.Duration = end.Sub(p.Start)
	for i := range p.Rows {
		row := &p.Rows[i]
		if row.Step == "message" {
			p.spanChildren(i)
		}
		if row.Timed = !row.start.IsZero(); row.Timed {
			row.Offset = row.start.Sub(p.Start)
			scale := (100 - minBarWidth) / float64(max(p.Duration, 1))
			row.X, row.Width = float64(row.Offset)*scale, float64(row.end.Sub(row.start))*scale+minBarWidth
		}
	}
}

// spanChildren stretches the bar of the message in row i from its send to its last attempt.
func (p *tracePage) spanChildren(i int) {
	row := &p.Rows[i]
	for k := i - 1; k >= 0; k-- {
		if parent := &p.Rows[k]; parent.Depth < row.Depth {
			row.start = earlier(row.start, parent.end)
			break
		}
	}
	for k := i + 1; k < len(p.Rows) && p.Rows[k].Depth > row.Depth; k++ {
		if child := &p.Rows[k]; child.Depth == row.Depth+1 {
			row.start, row.end = earlier(row.start, child.start), later(row.end, child.end)
		}
	}
	row.end = later(row.end, row.start)
}

// earlier ignores a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func barClass(s *api.TraceStep) string {
	switch {
	case s.Step == "message":
		return "series-muted lifetime"
	case s.Step != broker.StepAttempt:
		return "series-accent"
	case tones[s.Outcome] != "":
		return "series-" + tones[s.Outcome]
	}
	return "series-warn"
}
