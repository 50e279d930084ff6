package tracing

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"parley/internal/model"
)

// How many log lines of a guest a span carries, and how many links besides those of a batch.
const (
	maxEvents = 128
	maxLinks  = 128
)

// system is the span attribute messaging.system.
var system = attr.System.String("parley")

// emit makes the spans of at.
func (at *attempt) emit() {
	own := at.context
	if at.live == nil && at.numberRepeats() {
		own = own.WithSpanID(randomIDs().span) // the derived id belongs to the counted attempt with the same number, on whichever host
	}
	s := at.t.direct.newSpan()
	s.t, s.res, s.live, s.name, s.kind = at.t, at.resource(), at.live, clean(at.spanName()), trace.SpanKindConsumer
	s.context, s.parent, s.start, s.end = own, at.parent, at.start, at.end()
	s.attributes, s.links = at.appendAttributes(s.attributes), at.linkList(own)
	if at.settled.Stalled { // the attempt's span is that of Died, and this one adds what the handler did
		s.name, s.kind, s.links = clean("discard "+at.queue), trace.SpanKindInternal, nil
		s.attributes = []attribute.KeyValue{attr.Plugin.String(clean(at.plugin)), attr.Outcome.String(at.outcome())}
		if at.live == nil {
			s.parent = at.context
		}
	}
	at.addWorkflow(s)
	within := at.addLogs(s)
	at.addApart(s)
	at.addReported(s)
	at.addException(s)
	if at.final() {
		s.fail(at.reason() + ": " + at.description())
	}
	at.emitPointers(s)
	if !at.dead {
		at.emitGuest(s, within)
		at.emitSettle(s)
	}
	s.export()
}

// numberRepeats reports whether another attempt at the message may get the same number.
func (at *attempt) numberRepeats() bool {
	if at.external && at.cancelled() {
		return false
	}
	c := at.settled.Consequence
	return c == model.Released || c == model.Lost || c == model.Deferred || at.uncertain
}

func (at *attempt) end() time.Time {
	switch {
	case !at.settled.End.IsZero():
		return at.settled.End
	case !at.ended.IsZero():
		return at.ended
	}
	return at.start
}

// linkList gives each message of a batch a link, which is all that leads from its id or its trace to the attempt. That of a message without a
// sender leads to the attempt itself.
func (at *attempt) linkList(own trace.SpanContext) (links []sdktrace.Link) {
	for _, m := range at.members[:min(len(at.members), model.MaxBatch)] {
		to, kind := m.sender, "producer"
		if !to.IsValid() {
			to, kind = own, "attempt"
		}
		links = append(links, sdktrace.Link{SpanContext: to, Attributes: []attribute.KeyValue{attr.Link.String(kind), attr.MessageID.String(clean(m.id))}})
	}
	if len(at.members) == 0 && len(at.links) > 0 {
		links = append(links, sdktrace.Link{SpanContext: at.links[0], Attributes: []attribute.KeyValue{attr.Link.String("producer")}})
	}
	if at.previous.IsValid() {
		links = append(links, sdktrace.Link{SpanContext: at.previous, Attributes: []attribute.KeyValue{attr.Link.String("previous_attempt")}})
	}
	return links
}

// appendAttributes adds those of the attempt's span. Bodies and properties are never among them.
func (at *attempt) appendAttributes(a []attribute.KeyValue) []attribute.KeyValue {
	m := &at.lead
	a = slices.Grow(a, 24)
	if at.isTerminalFailure() { // first, so that no limit on attributes removes it
		a = append(a, attr.TerminalFailure.Bool(true))
	}
	a = append(a,
		system, attr.OperationType.String("process"), attr.OperationName.String("process"),
		attr.Destination.String(clean(at.queue)),
		attr.MessageID.String(clean(m.id)),
		attr.Namespace.String(clean(at.t.opt.Namespace)),
		attr.SequenceNumber.Int64(m.number),
		attr.Outcome.String(at.outcome()),
		attr.Attempt.Int(at.number),
		attr.DeliveryCount.Int(m.deliveries),
		attr.Reader.String(clean(at.reader)),
	)
	a = at.appendDurations(a)
	if at.messages > 1 {
		a = append(a, attr.BatchCount.Int(at.messages))
	}
	if !at.dead {
		a = append(a, attr.BodySize.Int(at.bodySize))
	}
	if !at.dead && !at.external {
		a = append(a, attr.Plugin.String(clean(at.plugin)), attr.PluginDigest.String(at.digest))
	}
	if at.uncertain {
		a = append(a, attr.Uncertain.Bool(true))
	}
	if at.result.Fuel > 0 {
		a = append(a, attr.Fuel.Int64(int64(at.result.Fuel)))
	}
	text := func(key attribute.Key, v string) {
		if v != "" {
			a = append(a, key.String(clean(v)))
		}
	}
	if m.conversation != "" {
		a = append(a, conversationAttributes(m.conversation, m.group)...)
	}
	if m.errorCode != 0 {
		a = append(a, attr.ErrorCode.Int(m.errorCode))
	}
	if strings.Contains(at.queue, "/") {
		text(attr.Subscription, subscriptionOf(at.queue).Value.AsString())
	}
	text(attr.SessionID, m.session)
	text(attr.MessageType, m.kind)
	text(attr.Trap, at.result.Trap)
	if report := at.result.Workflow; report != nil {
		text(attr.Step, report.Step)
	}
	if len(at.malformed) > 0 {
		a = append(a, attr.Malformed.StringSlice(cleanAll(at.malformed)))
	}
	if r := at.reason(); r != "" {
		text(attr.ErrorType, r)
		text(attr.Error, at.description())
	}
	return a
}

// appendDurations adds the queue wait, and the times of the spans that Options.CompactSpans leaves out.
func (at *attempt) appendDurations(a []attribute.KeyValue) []attribute.KeyValue {
	if at.hasWait {
		a = append(a, attr.QueueWait.Float64(at.wait.Seconds()))
	}
	if at.t.opt.CompactSpans && at.hasGuest() {
		a = append(a, attr.HandlerDuration.Float64(at.guestEnd().Sub(at.start).Seconds()))
	}
	if at.t.opt.CompactSpans && !at.settled.Start.IsZero() {
		a = append(a, attr.SettleDuration.Float64(at.settled.End.Sub(at.settled.Start).Seconds()))
	}
	return a
}

// hasGuest reports whether a handler in this process ran to its end.
func (at *attempt) hasGuest() bool { return !at.ended.IsZero() && !at.external }

func (at *attempt) guestEnd() time.Time {
	if end := at.start.Add(at.result.Elapsed); at.result.Elapsed > 0 && end.Before(at.ended) {
		return end
	}
	return at.ended
}

// addLogs turns the guest's log lines into span events. Lines logged inside one of the guest's own spans are returned by that span's number; the
// others are added to s.
func (at *attempt) addLogs(s *span) (within map[int][]sdktrace.Event) {
	lines := at.result.Logs
	if n := len(lines) - maxEvents; n > 0 {
		s.attributes = append(s.attributes, attr.LinesLeftOut.Int(n))
		lines = withoutLeastSevere(lines, n)
		s.dropped.events += n
	}
	for i := range lines {
		l := &lines[i]
		e := logEvent(l)
		if l.Span == 0 || l.Span > len(at.result.Spans) {
			s.events = append(s.events, e)
			continue
		}
		if end := at.result.Spans[l.Span-1].End; e.Time.After(end) { // stdout and stderr have the time of the attempt's end
			e.Time = end
		}
		if within == nil {
			within = map[int][]sdktrace.Event{}
		}
		within[l.Span] = append(within[l.Span], e)
	}
	return within
}

// withoutLeastSevere leaves out n lines: the oldest below a warning, and then the oldest of all.
func withoutLeastSevere(lines []model.LogLine, n int) []model.LogLine {
	kept := make([]model.LogLine, 0, maxEvents)
	for _, l := range lines {
		if n > 0 && slog.Level(l.Level) < slog.LevelWarn {
			n--
		} else {
			kept = append(kept, l)
		}
	}
	return kept[n:]
}

// addApart makes events of the messages that a commit did not consume.
func (at *attempt) addApart(s *span) {
	if at.settled.Consequence != model.Committed {
		return
	}
	for _, m := range at.apart[:min(len(at.apart), maxEvents)] {
		e := sdktrace.Event{Name: "deferred", Time: at.end(), Attributes: []attribute.KeyValue{attr.MessageID.String(clean(m.id))}}
		if m.fate != model.Deferred {
			e.Name = outcomes[m.fate]
			e.Attributes = append(e.Attributes, attr.ErrorType.String(clean(m.reason)), attr.Error.String(clean(m.description)))
		}
		s.events = append(s.events, e)
	}
}

// emitGuest emits the span of the guest call, unless s stands for it.
func (at *attempt) emitGuest(s *span, within map[int][]sdktrace.Event) {
	if !at.hasGuest() {
		return
	}
	guest := s
	if !at.t.opt.CompactSpans {
		guest = s.below("guest "+at.plugin, trace.SpanKindInternal, randomIDs().span, at.start, at.guestEnd(), attr.PluginDigest.String(at.digest))
		defer guest.export()
	}
	// The status of the attempt's span follows from its outcome. In the guest's place it also takes an error, so that a search finds the same traces.
	if reported := at.result.Telemetry; reported != nil && (guest != s || reported.Attempt.Failed && !at.final()) {
		guest.takeStatus(&reported.Attempt)
	}
	at.emitWithin(guest, within)
}

// emitWithin emits the guest's own spans, calls and statements.
func (at *attempt) emitWithin(guest *span, within map[int][]sdktrace.Event) {
	numbered := append(make([]*span, 0, 1+len(at.result.Spans)), guest)
	parent := func(number int) *span {
		if number >= len(numbered) { // the spans were dropped
			return guest
		}
		return numbered[number]
	}
	for i := range at.result.Spans {
		own := parent(at.result.Spans[i].Parent).ownSpan(&at.result.Spans[i])
		own.events = append(own.events, within[i+1]...)
		numbered = append(numbered, own)
	}
	for i := range at.result.Calls {
		emitCall(parent(at.result.Calls[i].Span), &at.result.Calls[i])
	}
	for i := range at.result.Statements {
		emitStatement(parent(at.result.Statements[i].Span), &at.result.Statements[i])
	}
	for _, own := range numbered[1:] {
		own.export()
	}
}

// emitSettle makes the span of the settlement, and one for each message that became visible with it.
func (at *attempt) emitSettle(s *span) {
	start, end := at.settled.Start, at.settled.End
	if start.IsZero() {
		return
	}
	if !at.t.opt.CompactSpans {
		s.below("settle "+at.queue, trace.SpanKindClient, randomIDs().span, start, end,
			system, attr.OperationType.String("settle"), attr.OperationName.String("settle"),
			attr.Destination.String(clean(at.queue)), attr.Outcome.String(at.outcome())).export()
	}
	if at.settled.Consequence != model.Committed {
		return
	}
	at.emitSends(s, start, end)
}

func (at *attempt) emitSends(s *span, start, end time.Time) {
	for _, sent := range at.sends {
		child := s.child(sent.live, sent.to.spanName(sent.operation()), trace.SpanKindProducer, sent.id, start, end, sent.attributes()...)
		if sent.root.IsValid() {
			child.startTrace(sent.root)
		}
		child.export()
	}
}

// operation names the handler action that produced the message.
func (s *send) operation() string { return cmp.Or(s.kind, "send") }

// attributes returns the attributes of s's span. A timer is not a message yet; it produces one later.
func (s *send) attributes() []attribute.KeyValue {
	operationType := "send"
	if s.kind == model.StepTimer {
		operationType = "create"
	}
	all := append(s.to.attributes(operationType, s.operation(), s.message), present(attr.MessageType.String(clean(s.messageType)))...)
	if s.errorCode != 0 {
		all = append(all, attr.ErrorCode.Int(s.errorCode))
	}
	return all
}
