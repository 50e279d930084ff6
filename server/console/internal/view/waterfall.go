package view

import (
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/internal/model"
)

// maxTraceRows bounds the waterfall.
const maxTraceRows = 500

// waterfallRow is a step with its bar, in percent of the trace's duration.
type waterfallRow struct {
	api.TraceStep
	Indent   []struct{}
	Offset   time.Duration
	Timed    bool
	X, Width float64
	Class    string

	Waited           time.Duration // in the queue, to the resolution of Redis's clock; its bar ends at X
	WaitX, WaitWidth float64

	Ending string // of the one message of a send in the top row

	start, end time.Time
}

// AllAttributes are those of the row's attempt or span.
func (r waterfallRow) AllAttributes() map[string]string {
	switch {
	case r.Span != nil:
		return r.Span.Attributes
	case r.Attributes != nil:
		return *r.Attributes
	}
	return nil
}

// minBarWidth keeps an instant visible, in percent.
const minBarWidth = 0.8

// Waterfall is the steps of a trace on one time axis.
type Waterfall struct {
	Rows     []waterfallRow
	More     int
	Start    time.Time
	Duration time.Duration
	TraceID  string

	HasCallWithoutPath bool
}

// NewWaterfall lays out the first steps.
func NewWaterfall(steps []api.TraceStep) (p Waterfall) {
	p.More = max(len(steps)-maxTraceRows, 0)
	var end time.Time
	for _, s := range withPauses(steps[:len(steps)-p.More]) {
		row := waterfallRow{TraceStep: s, Indent: make([]struct{}, min(s.Depth, 12)), Class: barClass(&s), Waited: fromSeconds(s.Wait).Round(time.Millisecond)}
		if at := s.Time.Time(); !at.IsZero() {
			row.start, row.end = at.Add(-s.Duration), at
			p.Start, end = earlier(p.Start, row.start.Add(-row.Waited)), slices.MaxFunc([]time.Time{end, at}, time.Time.Compare)
		}
		p.HasCallWithoutPath = p.HasCallWithoutPath || s.Step == "http" && strings.Count(s.Summary, "/") <= 2 // those of its scheme
		hasFailed := s.Step == model.StepAttempt && tones[s.Outcome] == "bad"                                 // its trace is exported at any sampling ratio
		if p.Rows = append(p.Rows, row); p.TraceID == "" || hasFailed && s.TraceID != "" {
			p.TraceID = s.TraceID
		}
	}
	p.Duration = end.Sub(p.Start)
	p.endTopRow()
	for i := range p.Rows {
		row := &p.Rows[i]
		if row.Step == "message" {
			p.spanChildren(i)
		}
		if row.Timed = !row.start.IsZero(); row.Timed {
			row.Offset = row.start.Sub(p.Start)
			scale := (100 - minBarWidth) / float64(max(p.Duration, 1))
			row.X, row.Width = float64(row.Offset)*scale, float64(row.end.Sub(row.start))*scale+minBarWidth
			row.WaitX, row.WaitWidth = float64(row.Offset-row.Waited)*scale, float64(row.Waited)*scale
		}
	}
	return p
}

// endTopRow gives a send the outcome of its message, unless it has sent several.
func (p *Waterfall) endTopRow() {
	var endings []string
	for i := 1; i < len(p.Rows) && p.Rows[i].Depth > 0; i++ {
		if row := &p.Rows[i]; row.Depth == 1 && row.Step == "message" {
			endings = append(endings, row.Outcome+row.Status)
		}
	}
	if len(endings) == 1 {
		p.Rows[0].Ending = endings[0]
	}
}

// The steps that only a waterfall has.
const (
	stepBackoff = "backoff"
	stepLoad    = "load"
)

// minBackoff hides the gap that the delay of Redis's replies leaves before an immediate retry.
const minBackoff = 50 * time.Millisecond

// withPauses adds a step before each attempt for the backoff that it followed, and for the load of its plugin that it waited for.
func withPauses(steps []api.TraceStep) (all []api.TraceStep) {
	type message struct {
		queue, id string
		number    int64
	}
	previous := map[message]api.TraceStep{}
	for _, s := range steps {
		if s.Step != model.StepAttempt {
			all = append(all, s)
			continue
		}
		m, start := message{s.Queue, s.ID, s.Number}, s.Time.Time().Add(-s.Duration)
		before, deliverable := previous[m], start.Add(-fromSeconds(s.Wait))
		hasBackedOff := before.Outcome == "rolled_back" || before.Outcome == "retried" || before.Outcome == "postponed" || before.Outcome == "refused"
		if pause := deliverable.Sub(before.Time.Time()); hasBackedOff && s.Delivery == before.Delivery+1 && pause >= minBackoff {
			all = append(all, api.TraceStep{Depth: s.Depth, Step: stepBackoff, Summary: "backoff", Time: api.Time(deliverable), Duration: pause})
		}
		if s.Loading > 0 {
			loaded := api.Time(start.Add(-fromSeconds(s.SinceLoad)))
			all = append(all, api.TraceStep{Depth: s.Depth, Step: stepLoad, Summary: "loading the plugin", Time: loaded, Duration: fromSeconds(s.Loading)})
		}
		previous[m], all = s, append(all, s)
	}
	return all
}

func fromSeconds(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// spanChildren stretches the bar of the message in row i from its send to its last attempt.
func (p *Waterfall) spanChildren(i int) {
	row := &p.Rows[i]
	for k := i - 1; k >= 0; k-- {
		if parent := &p.Rows[k]; parent.Depth < row.Depth {
			row.start = earlier(row.start, parent.end)
			break
		}
	}
	for k := i + 1; k < len(p.Rows) && p.Rows[k].Depth > row.Depth; k++ {
		if child := &p.Rows[k]; child.Depth == row.Depth+1 {
			row.start, row.end = earlier(row.start, child.start.Add(-child.Waited)), slices.MaxFunc([]time.Time{row.end, child.end}, time.Time.Compare)
		}
	}
	row.end = slices.MaxFunc([]time.Time{row.end, row.start}, time.Time.Compare)
}

// earlier ignores a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func barClass(s *api.TraceStep) string {
	switch {
	case s.Step == "message":
		return "series-muted lifetime"
	case s.Step == stepBackoff, s.Step == stepLoad:
		return "series-muted"
	case s.Span != nil && s.Span.Error != "":
		return "series-bad"
	case s.Step != model.StepAttempt:
		return "series-accent"
	case tones[s.Outcome] != "":
		return "series-" + tones[s.Outcome]
	}
	return "series-warn"
}
