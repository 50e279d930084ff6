package rollout

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"parley/host"
	"parley/internal/model"
)

// waitingRehearsals is how many attempts may queue for a shadow. Further ones are skipped.
const waitingRehearsals = 16

// Shadow is a host.Runner that lets a new plugin version repeat each attempt afterwards, one at a time, with the same unit, state, clock and random bytes.
// The shadow's effects are discarded and its differences are counted. It never delays an attempt, and skips those that it has no time for. All methods are
// safe for concurrent use.
type Shadow struct {
	versions
	waiting chan *rehearsal

	mu     sync.Mutex
	counts model.Trial // protected by mu
}

// NewShadow returns a Shadow in which shadow repeats current's attempts while Rehearse runs. The caller must close both runners.
func NewShadow(current, shadow host.Runner) *Shadow {
	return &Shadow{
		versions: versions{current, shadow}, waiting: make(chan *rehearsal, waitingRehearsals),
		counts: model.Trial{Differences: map[string]model.FieldDifference{}},
	}
}

// Run implements host.Runner.
func (s *Shadow) Run(ctx context.Context, inv *host.Invocation) host.Result {
	if len(s.waiting) == cap(s.waiting) {
		s.leaveOut(inv.Unit)
		return s.versions[0].Run(ctx, inv)
	}
	if inv.Workflow.IsWorkflow() {
		return s.versions[0].Run(ctx, inv)
	}
	r := record(inv)
	res := s.versions[0].Run(ctx, &r.inv)
	if res.Settlement.Verdict == model.VerdictRelease || inv.Workflow.IsWorkflow() {
		return res
	}
	r.inv.Workflow = nil
	if r.calls.tooLarge() {
		s.leaveOut(inv.Unit)
		return res
	}
	r.keep(&res.Settlement)
	select {
	case s.waiting <- r:
	default:
		s.leaveOut(inv.Unit)
	}
	return res
}

func (s *Shadow) leaveOut(u *model.Unit) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.LeftOut += int64(len(u.Messages))
}

// Rehearse has the shadow repeat attempts until ctx ends.
func (s *Shadow) Rehearse(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case r := <-s.waiting:
			res := s.versions[1].Run(ctx, r.again())
			if ctx.Err() != nil {
				return
			}
			s.compare(r, &res)
		}
	}
}

// compare counts the messages of one repeated attempt. A shadow that fails to start counts as a different outcome; one that the broker did not answer
// is not compared.
func (s *Shadow) compare(r *rehearsal, res *host.Result) {
	if res.Settlement.Verdict == model.VerdictRelease && !errors.Is(res.Fault, model.ErrNotStarted) {
		s.leaveOut(&r.unit)
		return
	}
	fields, different, example := r.calls.differences(), len(r.unit.Messages), 0
	if len(fields) == 0 && r.did.Verdict == model.VerdictCommit && res.Settlement.Verdict == model.VerdictCommit {
		different, example = differingMessages(different, &r.did, &res.Settlement)
	}
	if r.calls.stopped == "" { // else the shadow had no chance to reach an outcome
		fields = append(fields, Differences(&r.did, &res.Settlement)...)
	}
	fields = s.shown(fields)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Compared += int64(len(r.unit.Messages))
	if len(fields) > 0 {
		s.counts.Different += int64(different)
	}
	for _, name := range fields {
		if _, known := s.counts.Differences[name]; !known && len(s.counts.Differences) >= model.MaxDifferences {
			name = model.OtherDifferences
		}
		d := s.counts.Differences[name]
		s.counts.Differences[name] = model.FieldDifference{Count: d.Count + int64(different), Queue: r.inv.Queue, SequenceNumber: r.unit.Messages[example].SequenceNumber}
	}
}

// Hider is a host.Runner with secrets. A Shadow uses it to redact field names, which handlers choose.
type Hider interface {
	// Hide returns text without secrets.
	Hide(text string) string
}

// maxFieldBytes is how much of the name of a field is kept.
const maxFieldBytes = 200

// shown prepares field names for storage: redacted, truncated and deduplicated.
func (s *Shadow) shown(fields []string) []string {
	var d differences
	for _, name := range fields {
		for _, r := range s.versions {
			if h, ok := r.(Hider); ok {
				name = h.Hide(name)
			}
		}
		if len(name) > maxFieldBytes { // truncate only after redacting, since half of a secret would not be found
			name = strings.ToValidUTF8(name[:maxFieldBytes], "") + "…"
		}
		d.add(name)
	}
	return d.fields
}

// Take returns what was counted since it was called last.
func (s *Shadow) Take() model.Trial {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := s.counts
	s.counts = model.Trial{Differences: map[string]model.FieldDifference{}}
	return counts
}

// pastReadings is how many readings of the clock are kept of an attempt.
const pastReadings = 1000

// clockOf replays recorded clock readings, and then continues in real time from the last one.
type clockOf struct {
	now   func() time.Time
	times []time.Time
	next  int
	since time.Time // when the recorded readings ran out
}

func (c *clockOf) read() time.Time {
	if c.next < len(c.times) {
		c.next++
		return c.times[c.next-1]
	}
	if len(c.times) == 0 {
		return c.now()
	}
	if c.since.IsZero() {
		c.since = c.now()
	}
	return c.times[len(c.times)-1].Add(c.now().Sub(c.since))
}
