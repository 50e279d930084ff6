package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestSpansOfManyMessages sends 200 messages through a dialog, a plugin, a topic and more plugins, with failures, dead letters that are resubmitted, and
// timers: there are exactly the spans that these need, and each is below, and links to, what it should.
func TestSpansOfManyMessages(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	c := newCollector(t)
	s := newCLI(t)
	p := serveActs(t, s, "1m", "30s")
	const all, some = 200, 10 // some fail once, some are resubmitted, some set a timer
	for i := range all {
		then := "send news commit"
		switch i % (all / some) {
		case 0:
			then = "once " + then
		case 5:
			then = "wanted " + then
		case 10:
			then = "timer"
		}
		s.must("send", "front", "--body", "ask work "+then)
	}
	redistest.Eventually(t, "the dead letters", func() bool { return s.counts("work")["dead_letter"] == float64(some) })
	s.must("deadletter", "resubmit", "work", "--all", "--yes")
	const published = all - some
	want := map[string]int{
		"send front": all, "process front below send front": all, "send work below process front": all,
		"process work below send work":                                             all,
		"process work linked to producer send work, previous attempt process work": some,
		"process work linked to producer send work":                                some,
		"timer front below process work":                                           some,
		"process work below timer front":                                           some,
		"send news below process work":                                             published,
		"process news/Subscriptions/a below send news":                             published,
		"process news/Subscriptions/b below send news":                             published,
	}
	attempts := all + all + 3*some + 2*published
	want["guest"], want["settle"] = attempts, attempts
	total := 0
	for _, n := range want {
		total += n
	}
	redistest.Eventually(t, fmt.Sprint(total, " spans"), func() bool { return len(c.all()) >= total })
	if r := p.end(); r.code != 0 {
		t.Errorf("serve ended with %d: %s", r.code, r.err)
	}
	if d := cmp.Diff(want, c.places()); d != "" {
		t.Errorf("spans by their place (-want +got):\n%s", d)
	}
}

// places counts the spans by name, what they are below, and what they link to. Handles are told by the queue that got the message.
func (c *otlpCollector) places() map[string]int {
	byID := map[string]*otlp.Span{}
	for _, s := range c.all() {
		byID[spanKey(s.TraceId, s.SpanId)] = s
	}
	name := func(s *otlp.Span) string {
		first, _, _ := strings.Cut(s.GetName(), " ")
		switch {
		case s == nil:
			return "nothing that was exported"
		case first == "guest" || first == "settle":
			return first
		}
		return s.Name
	}
	count := map[string]int{}
	for _, s := range c.all() {
		at := name(s)
		if len(s.ParentSpanId) > 0 && !strings.HasPrefix(at, "guest") && !strings.HasPrefix(at, "settle") {
			at += " below " + name(byID[spanKey(s.TraceId, s.ParentSpanId)])
		}
		for i, l := range s.Links {
			at += map[bool]string{true: " linked to ", false: ", "}[i == 0]
			at += strings.ReplaceAll(attributeOf(l.Attributes, "parley.link"), "_", " ") + " " + name(byID[spanKey(l.TraceId, l.SpanId)])
		}
		count[at]++
	}
	return count
}
