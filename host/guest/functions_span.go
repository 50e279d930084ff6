package guest

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/host"
	"parley/sdk/abi"
)

// spanNumber reads the number of a span. 0 is the attempt's.
func (a *args) spanNumber() uint32 {
	number := a.u32()
	if !a.in.hasSpan(number) {
		a.refuse(abi.ErrIndex)
	}
	return number
}

func (t *attempt) hasSpan(number uint32) bool {
	return number <= unkept(maxOpenedSpans) && slotOf(number) <= len(t.reported().spans)
}

// recording returns the span of that number, or nil if it has ended or is not kept.
func (in *instance) recording(number uint32) *host.GuestSpan {
	t := in.reported()
	switch {
	case !in.handling() || in.replaying():
		return nil
	case number == 0:
		return &t.own
	}
	return t.ifOpen(number)
}

// ifOpen returns one of the guest's own spans, or nil if it has ended or is not kept.
func (t *telemetry) ifOpen(number uint32) *host.GuestSpan {
	if number <= maxOpenedSpans {
		if s := t.span(int(number)); s != nil && s.End.IsZero() {
			return s
		}
	}
	return nil
}

// spanStart opens a child of the active span, activates it and returns its number.
func spanStart(in *instance, a args) int64 {
	name := a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	t := in.reported()
	if description, fails := bytes.CutPrefix(name, []byte(abi.FailSpanPrefix)); fails {
		return in.setSpanField(t.active, abi.SpanError, description)
	}
	switch {
	case !in.handling():
		in.drop("a span was opened while the plugin started, outside any attempt")
		return int64(unkept(0))
	case in.replaying():
		t.active = unkept(t.kept(t.active))
	default:
		t.active = in.openSpan(name)
	}
	return int64(t.active)
}

// spanEnd ends a span. Ending it again changes nothing.
func spanEnd(in *instance, a args) int64 {
	number := a.u32()
	if other := number - abi.ActivateSpan; in.hasSpan(other) {
		return in.setSpanField(other, abi.SpanActive, nil)
	}
	if number == 0 || !in.hasSpan(number) {
		return int64(abi.ErrIndex)
	}
	in.endSpan(number, in.now())
	return 0
}

func (in *instance) endSpan(number uint32, at time.Time) {
	t := in.telemetry
	if s := t.ifOpen(number); s != nil {
		t.open--
		if s.End = at; at.Before(s.Start) {
			s.End = s.Start
		}
		if !t.chosenParents {
			t.releaseOpenChildren(int(number))
		}
	}
	if t.active == number {
		open := t.kept(number)
		for open > 0 && !t.span(open).End.IsZero() {
			open = t.span(open).Parent
		}
		t.active = uint32(open)
	}
}

// releaseOpenChildren makes siblings of the spans that outlast their parent: they ran beside it, and only began later.
func (t *telemetry) releaseOpenChildren(parent int) {
	first, _ := slices.BinarySearch(t.held, parent)
	for _, later := range t.held[first:] {
		if s := t.span(later); s.Parent == parent && s.End.IsZero() {
			s.Parent = t.span(parent).Parent
		}
	}
}

// spanAttribute sets one attribute of a span.
func spanAttribute(in *instance, a args) int64 {
	number, key, typ, value := a.spanNumber(), a.buf(), a.u32(), a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	s := in.recording(number)
	if s == nil {
		return 0
	}
	set := in.spanAttributes(&s.Attributes, &s.DroppedAttributes)
	if number == 0 {
		set.bytes, set.byteLimit, set.ofAttempt = &in.telemetry.attemptBytes, maxAttemptBytes, true
	}
	if !in.setAttribute(&set, key, typ, value) {
		return int64(abi.ErrInvalid)
	}
	return 0
}

// spanSet sets a field of a span.
func spanSet(in *instance, a args) int64 {
	number, field, text := a.spanNumber(), a.u32(), a.buf()
	if field < abi.SpanName || field > abi.SpanEndTime {
		a.refuse(abi.ErrField)
	}
	if a.err != 0 {
		return int64(a.err)
	}
	return in.setSpanField(number, field, text)
}

// spanKinds are in the order of OTLP's numbers, from 1.
var spanKinds = []string{"internal", "server", "client", "producer", "consumer"}

func (in *instance) setSpanField(number, field uint32, value []byte) int64 {
	if field == abi.SpanActive {
		in.telemetry.active, in.telemetry.chosenParents = number, true
		return 0
	}
	s := in.recording(number)
	if s == nil {
		return 0
	}
	text := in.telemetryText(value, maxAttributeText)
	switch {
	case field == abi.SpanOK:
		s.OK, s.Failed, s.Error = true, false, ""
	case field == abi.SpanError && s.OK:
	case field == abi.SpanError:
		s.Failed, s.Error = true, text
	case number == 0:
		in.drop("the attempt's span takes only attributes, events, links and a status: start a span of your own")
	case field == abi.SpanName:
		s.Name = text
	case field == abi.SpanScope:
		s.Scope = shorten(text, maxTelemetryName)
	case field == abi.SpanScopeVersion:
		s.ScopeVersion = shorten(text, maxTelemetryName)
	case field == abi.SpanKind && slices.Contains(spanKinds, text):
		s.Kind = slices.Index(spanKinds, text) + 1
	case field == abi.SpanParent && text == "":
		binary.BigEndian.PutUint64(s.TraceID[:], rand.Uint64()|1)
		binary.BigEndian.PutUint64(s.TraceID[8:], rand.Uint64())
		s.Parent, in.telemetry.chosenParents = 0, true
	case field == abi.SpanParent && traceparentForm.MatchString(text):
		in.setParent(number, text)
	case field == abi.SpanStartTime || field == abi.SpanEndTime:
		return in.setSpanTime(number, field, text)
	default:
		return int64(abi.ErrInvalid)
	}
	return 0
}

func (in *instance) setSpanTime(number, field uint32, text string) int64 {
	nanoseconds, err := parseInteger(text)
	switch {
	case err != nil || nanoseconds <= 0:
		return int64(abi.ErrInvalid)
	case field == abi.SpanEndTime:
		in.endSpan(number, in.guestTime(nanoseconds))
	default:
		in.telemetry.span(int(number)).Start = in.guestTime(nanoseconds)
	}
	return 0
}

// guestTime returns the time that the guest names, or now if it names none or its clock stands still.
func (in *instance) guestTime(nanoseconds int64) time.Time {
	if nanoseconds <= 0 || in.plugin.opts.timeless {
		return in.now()
	}
	return time.Unix(0, nanoseconds)
}

var traceparentForm = regexp.MustCompile(`^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$`)

// setParent makes a span the child of an earlier one. A span from elsewhere becomes a link, because a guest must not write into the traces of others.
func (in *instance) setParent(number uint32, traceparent string) {
	t := in.telemetry
	s := t.span(int(number))
	_, id, _ := traceOf(traceparent)
	s.Parent, t.chosenParents = 0, true
	wanted, _ := hex.DecodeString(id)
	isParent := func(earlier int) bool { return earlier < int(number) && bytes.Equal(t.span(earlier).ID[:], wanted) }
	if i := slices.IndexFunc(t.held, isParent); i >= 0 {
		s.Parent = t.held[i]
	}
	s.TraceID = t.traceOf(s.Parent)
	if _, ofAttempt, _ := traceOf(in.contextOf(0)); s.Parent == 0 && id != ofAttempt {
		in.addEvent(s, host.GuestEvent{Link: traceparent}, nil)
	}
}

// spanGet returns a part of a span's W3C context.
func spanGet(in *instance, a args) int64 {
	number, field, buf := a.spanNumber(), a.u32(), a.buf()
	switch {
	case a.err != 0:
		return int64(a.err)
	case field == abi.SpanTraceparent:
		return fill(in, buf, in.contextOf(in.telemetry.kept(number)))
	case field == abi.SpanBaggage:
		return fill(in, buf, in.sharedProperty(broker.PropertyBaggage))
	case field != abi.SpanTracestate:
		return int64(abi.ErrField)
	}
	own, _, _ := traceOf(in.contextOf(in.telemetry.kept(number)))
	if senders, _, _ := traceOf(in.sharedProperty(broker.PropertyTraceparent)); senders != own {
		return 0
	}
	return fill(in, buf, in.sharedProperty(broker.PropertyTracestate))
}

// contextOf is traceparentOf, but passes on the context of the messages when tracing is off.
func (in *instance) contextOf(span int) string {
	if own := in.traceparentOf(span); own != "" {
		return own
	}
	if senders := in.sharedProperty(broker.PropertyTraceparent); traceparentForm.MatchString(senders) {
		return senders
	}
	return ""
}

// traceparentOf returns the context of a span that is kept; "" when tracing is off. It is the attempt's if ids are assigned only later.
func (in *instance) traceparentOf(span int) string {
	if !in.handling() {
		return ""
	}
	ofAttempt := in.inv.Traceparent()
	traceID, attemptID, ok := traceOf(ofAttempt)
	if late, mayBeLate := in.inv.Trace.(host.LateSpanIDs); span == 0 || !ok || mayBeLate && late.AssignsSpanIDs() {
		return ofAttempt
	}
	if own := in.telemetry.traceOf(span); own != [16]byte{} {
		ofAttempt = strings.Replace(ofAttempt, traceID, hex.EncodeToString(own[:]), 1)
	}
	id := &in.telemetry.span(span).ID
	if *id == [8]byte{} {
		binary.BigEndian.PutUint64(id[:], rand.Uint64()|1)
	}
	return strings.Replace(ofAttempt, "-"+attemptID+"-", "-"+hex.EncodeToString(id[:])+"-", 1)
}

// sharedProperty returns the value that all messages of the unit have for a property, whose name may have any case; "" if they differ.
func (in *instance) sharedProperty(name string) (shared string) {
	messages := in.messages()
	for i := range messages {
		in.charge(len(messages[i].Properties) * itemBytes)
		value := messages[i].Properties[name]
		for other, text := range messages[i].Properties {
			if value == "" && strings.EqualFold(other, name) {
				value = text
			}
		}
		if i > 0 && value != shared {
			return ""
		}
		shared = value
	}
	return shared
}

// spanEvent adds an event to a span.
func spanEvent(in *instance, a args) int64 {
	number, name, attributes, at := a.spanNumber(), a.buf(), a.propertyList(), a.i64()
	if a.err != 0 {
		return int64(a.err)
	}
	if s := in.recording(number); s != nil {
		in.addEvent(s, host.GuestEvent{Name: in.telemetryText(name, maxTelemetryName), Time: in.guestTime(at)}, attributes)
	}
	return 0
}

// spanLink links a span to another.
func spanLink(in *instance, a args) int64 {
	number, other, attributes := a.spanNumber(), a.view(), a.propertyList()
	if !traceparentForm.Match(other) {
		a.refuse(abi.ErrInvalid)
	}
	if a.err != 0 {
		return int64(a.err)
	}
	if s := in.recording(number); s != nil {
		in.addEvent(s, host.GuestEvent{Link: string(other), Tracestate: in.optionIn(attributes, tracestateOption)}, attributes)
	}
	return 0
}

// exceptionEvent is OpenTelemetry's name for a recorded error. It takes the place of another event in a full span.
const exceptionEvent = "exception"

func (in *instance) addEvent(s *host.GuestSpan, e host.GuestEvent, attributes []byte) {
	if len(s.Events) >= maxSpanEvents {
		in.drop("a span has more than %d events and links", maxSpanEvents)
		if e.Name != exceptionEvent {
			countDropped(s, &e)
			return
		}
		oldest := max(slices.IndexFunc(s.Events, func(other host.GuestEvent) bool { return other.Name != exceptionEvent }), 0)
		countDropped(s, &s.Events[oldest])
		in.telemetry.spanBytes -= eventBytes(&s.Events[oldest])
		s.Events = slices.Delete(s.Events, oldest, oldest+1)
	}
	if !in.makeRoom(eventBytes(&e)) {
		in.drop("an event or link exceeds the attempt's limit of %d KiB", maxSpanBytes>>10)
		countDropped(s, &e)
		return
	}
	in.telemetry.spanBytes += eventBytes(&e)
	set := in.spanAttributes(&e.Attributes, &e.DroppedAttributes)
	if e.Link != "" {
		set.option = tracestateOption
	}
	in.setAttributes(&set, attributes)
	s.Events = append(s.Events, e)
}
