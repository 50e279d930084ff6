package guest

import (
	"cmp"
	"slices"
	"time"

	"parley/host"
)

// This file chooses what an attempt keeps of its spans: the failed and the slow. Until the attempt ends, a span's Parent is a number, and no position.

// spanSlot is a span that the guest has opened.
type spanSlot struct {
	span *host.GuestSpan // nil once it is dropped
	heir int             // the ancestor that then gets its children, calls and log lines
}

// span returns nil for one that is dropped.
func (t *telemetry) span(number int) *host.GuestSpan { return t.spans[number-1].span }

// unkept numbers a span that gets no slot. The number remembers its parent.
func unkept(parent int) uint32 { return maxOpenedSpans + 1 + uint32(parent) }

func slotOf(number uint32) int {
	if number > maxOpenedSpans {
		return int(number - unkept(0))
	}
	return int(number)
}

// kept returns the span of that number, or else its nearest ancestor that is kept. 0 is the attempt's.
func (t *telemetry) kept(number uint32) int {
	first := slotOf(number)
	found := first
	for found > 0 && t.span(found) == nil {
		found = t.spans[found-1].heir
	}
	if found != first {
		t.spans[first-1].heir = found
	}
	return found
}

// openSpan returns the number of a new child of the active span.
func (in *instance) openSpan(name []byte) uint32 {
	t := in.telemetry
	if isWorthTrimming := len(t.held)-t.open >= 2*maxSpans; isWorthTrimming {
		in.trimSpans()
	}
	parent := t.kept(t.active)
	if len(t.held) >= maxHeldSpans || len(t.spans) >= maxOpenedSpans {
		in.drop("an attempt has more than %d spans at once, or %d in all", maxHeldSpans, maxOpenedSpans)
		return unkept(parent)
	}
	s := &host.GuestSpan{Name: in.telemetryText(name, maxAttributeText), Start: in.now(), Parent: parent, TraceID: t.traceOf(parent)}
	t.spans = append(t.spans, spanSlot{span: s})
	t.held, t.open = append(t.held, len(t.spans)), t.open+1
	return uint32(len(t.spans))
}

// traceOf returns the TraceID of a kept span. t may be nil if number is 0.
func (t *telemetry) traceOf(number int) [16]byte {
	if number == 0 {
		return [16]byte{}
	}
	return t.span(number).TraceID
}

func durationOf(s *host.GuestSpan) time.Duration { return s.End.Sub(s.Start) }

// trimSpans drops all ended spans but maxSpans.
func (in *instance) trimSpans() {
	t := in.telemetry
	if len(t.held)-t.open <= maxSpans {
		return
	}
	isChosen := t.chooseSpans()
	t.held = slices.DeleteFunc(t.held, func(number int) bool {
		s := t.span(number)
		s.Parent = t.kept(uint32(s.Parent))
		if s.End.IsZero() || isChosen[number] {
			return false
		}
		t.spans[number-1], t.spanBytes = spanSlot{heir: s.Parent}, t.spanBytes-detailBytes(s)
		t.trimmed++
		in.drop("an attempt has more than %d spans; the failed and the slowest are kept", maxSpans)
		return true
	})
}

// chooseSpans picks among the ended spans, each with its ancestors: the latest failures for half of the room, and then the longest.
func (t *telemetry) chooseSpans() map[int]bool {
	isChosen := make(map[int]bool, maxSpans)
	choose := func(number, room int) {
		for number > 0 && len(isChosen) < room && !isChosen[number] && !t.span(number).End.IsZero() {
			isChosen[number] = true
			number = t.span(number).Parent
		}
	}
	for _, number := range slices.Backward(t.held) {
		if t.span(number).Failed {
			choose(number, maxSpans/2)
		}
	}
	longestFirst := func(a, b int) int { return cmp.Compare(durationOf(t.span(b)), durationOf(t.span(a))) }
	for _, number := range slices.SortedStableFunc(slices.Values(t.held), longestFirst) {
		choose(number, maxSpans)
	}
	return isChosen
}

// makeRoom reports whether an open span may take that many more bytes. It strips ended spans of their attributes and events, the quick and
// successful first.
func (in *instance) makeRoom(bytes int) bool {
	t := in.telemetry
	for t.spanBytes+bytes > maxSpanBytes {
		var least *host.GuestSpan
		for _, number := range t.held {
			s := t.span(number)
			canBeStripped := !s.End.IsZero() && len(s.Attributes)+len(s.Events) > 0
			if canBeStripped && (least == nil || mattersLess(s, least)) {
				least = s
			}
		}
		if least == nil {
			return false
		}
		t.spanBytes -= detailBytes(least)
		for range len(least.Attributes) + len(least.Events) {
			t.trimmed++
			in.drop("the attributes and events of an attempt exceed %d KiB; those of its quickest spans are dropped", maxSpanBytes>>10)
		}
		for i := range least.Events {
			countDropped(least, &least.Events[i])
		}
		least.DroppedAttributes += len(least.Attributes)
		least.Attributes, least.Events = nil, nil
	}
	return true
}

func mattersLess(a, b *host.GuestSpan) bool {
	if a.Failed != b.Failed {
		return b.Failed
	}
	return durationOf(a) < durationOf(b)
}

func countDropped(of *host.GuestSpan, e *host.GuestEvent) {
	if e.Link == "" {
		of.DroppedEvents++
	} else {
		of.DroppedLinks++
	}
}

// detailBytes is a span's share of maxSpanBytes.
func detailBytes(s *host.GuestSpan) (size int) {
	for _, a := range s.Attributes {
		size += attributeBytes(a)
	}
	for _, e := range s.Events {
		size += eventBytes(&e)
	}
	return size
}

func eventBytes(e *host.GuestEvent) int {
	size := 2*itemBytes + len(e.Name) + len(e.Link) + len(e.Tracestate)
	for _, a := range e.Attributes {
		size += attributeBytes(a)
	}
	return size
}

// keptSpans returns Result.Spans and GuestTelemetry.SpanPositions.
func (t *telemetry) keptSpans() (spans []host.GuestSpan, positions []int32) {
	spans, positions = slices.Grow(spans, len(t.held)), make([]int32, 1+len(t.spans))
	for i, slot := range t.spans {
		if slot.span == nil {
			positions[i+1] = positions[slot.heir]
			continue
		}
		s := *slot.span
		s.Parent = int(positions[s.Parent])
		spans = append(spans, s)
		positions[i+1] = int32(len(spans))
	}
	if len(spans) == len(t.spans) {
		return spans, nil
	}
	return spans, positions
}

// renumberSpans has the calls and log lines of res name their spans by position.
func renumberSpans(res *host.Result) {
	for i := range res.Calls {
		res.Calls[i].Span = res.Telemetry.SpanPosition(res.Calls[i].Span)
	}
	for i := range res.Logs {
		res.Logs[i].Span = res.Telemetry.SpanPosition(res.Logs[i].Span)
	}
}
