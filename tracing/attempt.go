package tracing

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/model/sbxml"
	"parley/internal/workflow"
)

// attempt holds the data of a delivery attempt until its span is emitted.
type attempt struct {
	t      *Pipeline
	traced bool // a span will be emitted for it

	queue, plugin, digest, reader string
	trial                         string // see host.Attempt

	number    int
	messages  int
	lead      lead         // the message that identifies the attempt
	batch     []batched    // its other messages; empty unless steps are kept
	isRetry   bool         // see host.IsRetry
	isBatch   bool         // of plain messages
	isMixed   bool         // its messages do not share a trace, so each has its own sampling decision
	members   []unitMember // empty for one message
	hasFailed bool         // one of its messages has failed before
	load      *host.Load
	bodySize  int
	parent    trace.SpanContext   // the producer's, when this is its child
	links     []trace.SpanContext // the first two producers
	previous  trace.SpanContext   // the attempt before; not valid for the first
	context   trace.SpanContext
	live      trace.Span // of Options.TracerProvider; nil without one
	baggage   string     // passed on to what the handler sends; "" when there is none, or its messages differ in it
	malformed []string   // invalid trace context values found in its messages
	start     time.Time
	wait      time.Duration // in the queue; the longest of its messages
	leadWait  time.Duration // that of its lead
	hasWait   bool
	ended     time.Time // of the handler; zero when it never ran to an end
	result    host.Result
	sends     []send
	apart     []apart
	settled   host.Settled
	dead      bool // its host died; nothing but the message is known
	uncertain bool // it may never have started

	delivered []delivered // its messages; empty without metrics
	targets   []string    // see appendTargets

	reaped      bool // Redis ended it, because its host died or its lock expired
	deadLetters bool // its commit dead-letters a message
	external    bool // its message was received under a lock token

	flow         *workflowTrace // nil unless an earlier delivery of its workflow was traced
	earlierSpans int            // of the steps that a worker has run in this attempt

	liveSteps map[stepAttempt]trace.Span // of Options.TracerProvider, for the steps that a worker was given

	waitingBytes int // see holdGuestSpans
}

// lead holds the fields needed of the message that identifies an attempt. Keeping the message itself would retain all its properties.
type lead struct {
	id, kind, conversation, session string
	group                           string // of the conversation
	hops                            string // how often it was forwarded
	number, resubmitted             int64
	repeats                         bool // it recurs, as a cron timer does, but stems from a single attempt
	deliveries, errorCode           int
	sender                          trace.SpanContext // not valid without one
	jobEnqueued                     time.Time         // zero unless it is the message of a job
	jobUID                          string
}

// batched is a message of an attempt that is not its lead.
type batched struct {
	id                  string
	number, resubmitted int64
	wait                time.Duration     // in the queue
	sender              trace.SpanContext // not valid without one, or without traces
}

// leadOf picks the message that identifies a unit's attempt: the first with the most failures. The next attempt at the
// unit picks the same one, even if later messages have joined it.
func leadOf(messages []broker.Message) lead {
	m := &messages[leading(messages)]
	return newLead(m, extract(m.Properties))
}

// leading returns the index of the message that leadOf picks.
func leading(messages []broker.Message) int {
	found := 0
	for i := range messages {
		if messages[i].DeliveryCount > messages[found].DeliveryCount {
			found = i
		}
	}
	return found
}

func newLead(m *broker.Message, sender trace.SpanContext) lead {
	return lead{
		id: m.MessageID, kind: m.Type, conversation: m.Conversation, group: m.Group, session: m.SessionID, number: m.SequenceNumber, resubmitted: m.Resubmitted,
		repeats: m.Properties[model.PropertyPlanned] != "", deliveries: m.DeliveryCount, sender: sender, hops: m.Properties[model.PropertyHops],
		jobUID: m.JobUID, jobEnqueued: jobEnqueued(m), errorCode: errorCode(m),
	}
}

// errorCode returns the code of a dialog's Error, and 0 for any other message.
func errorCode(m *broker.Message) int {
	if m.Kind != broker.KindError {
		return 0
	}
	code, _, _ := sbxml.Parse(m.Body) // 0 without a body, as after a crash
	return code
}

// jobEnqueued returns when the message of a job was enqueued, and the zero time for any other message.
func jobEnqueued(m *broker.Message) time.Time {
	if !m.IsJob() {
		return time.Time{}
	}
	return m.EnqueuedAt
}

// apart is a message that its unit's commit dead-letters, retries or defers instead of consuming.
type apart struct {
	id                  string
	number              int64
	index               int               // in the unit
	fate                model.Consequence // DeadLettered or Deferred; of a retry RolledBack, until the broker has said more
	reason, description string            // of the failure
	sender              trace.SpanContext
}

// spare pools finished attempts for reuse: they are large, and a host runs a hundred thousand per second.
var spare = sync.Pool{New: func() any { return new(attempt) }}

// free implements ended. No span or step built from at refers to it.
func (at *attempt) free() {
	clear(at.delivered)
	clear(at.targets)
	clear(at.batch)
	*at = attempt{batch: at.batch[:0], delivered: at.delivered[:0], targets: at.targets[:0]}
	spare.Put(at)
}

// Attempt implements host.Observer.
func (t *Pipeline) Attempt(a *host.Attempt) host.AttemptSpan {
	if t.unsampled(a) && !host.IsRetry(a.Unit) {
		u := spareUntraced.Get().(*untraced)
		u.t, u.told, u.jobEnqueued = t, *a, jobEnqueued(&a.Unit.Messages[0])
		t.metrics.waited(waitKey{a.Queue, a.Plugin}, a.Unit.Messages, a.Start, trace.SpanContext{})
		return u
	}
	at := t.newAttempt(a)
	t.metrics.waited(waitKey{a.Queue, a.Plugin}, a.Unit.Messages, a.Start, at.exemplar())
	return at
}

func (t *Pipeline) newAttempt(a *host.Attempt) *attempt {
	at := spare.Get().(*attempt)
	at.t, at.queue, at.plugin, at.digest, at.reader = t, a.Queue, a.Plugin, a.Digest, a.Reader
	at.number, at.messages, at.start, at.trial = a.Number, len(a.Unit.Messages), a.Start, a.Trial
	at.wait, at.hasWait = a.Unit.WaitUntil(a.Start)
	at.noteMessages(a)
	if t.metrics != nil {
		for i := range a.Unit.Messages {
			at.delivered = append(at.delivered, delivered{kind: a.Unit.Messages[i].Type})
		}
	}
	if t.traces {
		at.identify(a.Unit.Messages)
	} else {
		at.lead = leadOf(a.Unit.Messages)
	}
	return at
}

// noteMessages keeps what the attempt's step and its sampling need of all its messages.
func (at *attempt) noteMessages(a *host.Attempt) {
	at.isRetry, at.isBatch, at.load = host.IsRetry(a.Unit), a.Unit.IsBatch(), a.Load
	first := leading(a.Unit.Messages)
	for i := range a.Unit.Messages {
		m := &a.Unit.Messages[i]
		at.hasFailed = at.hasFailed || m.DeliveryCount > 0 || m.Resubmitted != 0
		wait, _ := m.WaitUntil(a.Start)
		if i == first {
			at.leadWait = wait
		} else if at.t.steps != nil {
			at.batch = append(at.batch, batched{id: m.MessageID, number: m.SequenceNumber, resubmitted: m.Resubmitted, wait: wait})
		}
	}
}

// identify determines the attempt's parent, its links and its own span context.
func (at *attempt) identify(messages []broker.Message) {
	first, others := leading(messages), at.batch
	for i := range messages {
		at.bodySize += len(messages[i].Body) + messages[i].Omitted
		c := carriedBy(messages[i].Properties)
		sc := c.context()
		if i == first {
			at.lead = newLead(&messages[i], sc)
		} else if len(others) > 0 {
			others[0].sender, others = sc, others[1:]
		}
		at.addProducer(sc)
		if len(messages) > 1 {
			at.members = append(at.members, unitMember{id: messages[i].MessageID, sender: sc})
		}
		if i == 0 {
			at.baggage = c.baggage
		} else if c.baggage != at.baggage {
			at.baggage = ""
		}
		if len(at.malformed) < maxMalformed {
			at.malformed = append(at.malformed, c.malformed(sc)...)
		}
	}
	at.baggage = usableBaggage(at.baggage)
	at.sampleMembers(messages)
	at.joinWorkflow(messages[first].Journal)
	at.place()
}

// maxMalformed is about how many malformed contexts a span shows.
const maxMalformed = 8

func (at *attempt) addProducer(sc trace.SpanContext) {
	if sc.IsValid() && len(at.links) < 2 && !slices.ContainsFunc(at.links, sc.Equal) {
		at.links = append(at.links, sc)
	}
}

// place computes the span contexts of the attempt, its parent and the previous attempt.
func (at *attempt) place() {
	if at.t.tracer != nil {
		at.placeLive()
		return
	}
	at.parent, at.context = at.parentOf(at.number), at.contextOf(at.number)
	at.traced = at.context.IsSampled()
	if at.number > 1 {
		at.previous = at.contextOf(at.number - 1)
	}
	if len(at.links) == 1 && at.parent.Equal(at.links[0]) {
		at.links = nil
	}
}

// parentOf returns the parent of attempt n, or an invalid context for a root. The first attempt is the child of its producer. Retries, and attempts
// at a resubmitted message or a repeating timer, are so only if all attempts are configured to share one trace. A unit with several producers has
// no parent.
func (at *attempt) parentOf(n int) trace.SpanContext {
	one := at.t.opt.OneTrace
	isJob := !at.lead.jobEnqueued.IsZero()
	switch {
	case isJob && (one || n <= maxJobAttempts):
		return at.parentInJob(n)
	case len(at.links) == 1 && !at.isMixed && (one || n == 1 && at.lead.resubmitted == 0 && !at.lead.repeats):
		return at.links[0]
	case len(at.links) == 0 && one && n > 1 && at.t.tracer == nil:
		return at.contextOf(1)
	}
	return trace.SpanContext{}
}

// contextOf returns the context of attempt n, which is the same on every host.
func (at *attempt) contextOf(n int) trace.SpanContext {
	own := attemptIDs(at.t.opt.Namespace, at.queue, at.lead.id, at.lead.number, n)
	parent := at.parentOf(n)
	if parent.IsValid() {
		own.trace = parent.TraceID()
		return contextOf(own, at.t.flags(own.trace, parent), parent.TraceState())
	}
	var state trace.TraceState
	if at.flow != nil {
		state = at.flow.parent.TraceState()
	}
	return contextOf(own, at.t.rootFlags(own.trace, at.predecessor(n)), state)
}

func contextOf(i ids, flags trace.TraceFlags, state trace.TraceState) trace.SpanContext {
	return trace.NewSpanContext(trace.SpanContextConfig{TraceID: i.trace, SpanID: i.span, TraceFlags: flags, TraceState: state})
}

// Traceparent implements host.AttemptSpan.
func (at *attempt) Traceparent() string {
	if !at.context.IsValid() {
		return ""
	}
	return traceparent(at.context)
}

// Ran implements host.AttemptSpan: it gives each staged message a context of its own.
func (at *attempt) Ran(res *host.Result) {
	at.t.metrics.called(at.queue, at.plugin, res)
	at.takeResult(res)
}

func (at *attempt) takeResult(res *host.Result) {
	at.ended = time.Now()
	at.result = *res
	if at.context.IsValid() && res.Settlement.Verdict == model.VerdictCommit {
		at.injectInto(res.Settlement.Unit, res.Settlement.Effects)
		at.storeWorkflowTrace(res)
	}
	if res.Settlement.Verdict == model.VerdictCommit && res.Settlement.Unit != nil {
		at.setApart(res.Settlement.Unit.Messages, res.Settlement.Effects)
	}
	at.deadLetters, at.targets = deadLetters(&res.Settlement), appendTargets(at.targets[:0], res.Settlement.Effects)
	at.result.Settlement.Effects = nil // so that a queued span does not retain them
	at.result.Settlement.Unit = nil
}

// deadLetters reports whether one of the effects of s dead-letters a message.
func deadLetters(s *model.Settlement) bool {
	for i := range s.Effects {
		if s.Effects[i].Kind == model.EffectDeadLetter {
			return true
		}
	}
	return false
}

// Revise implements host.Revised.
func (at *attempt) Revise(res *host.Result) {
	at.sends, at.apart = at.sends[:0], at.apart[:0]
	at.takeResult(res)
}

// setApart records which messages a committing handler dead-letters, retries or defers.
func (at *attempt) setApart(messages []broker.Message, effects []model.Effect) {
	for i := range effects {
		e := &effects[i]
		if !e.SettlesMessage() {
			continue
		}
		m := &messages[e.Index]
		one := apart{m.MessageID, m.SequenceNumber, e.Index, model.DeadLettered, e.Reason, e.Text, extract(m.Properties)}
		switch e.Kind {
		case model.EffectDefer:
			one.fate = model.Deferred
		case model.EffectRetry:
			one.fate, one.reason, one.description = model.RolledBack, model.ReasonRetried, e.RetryText()
		}
		at.apart = append(slices.DeleteFunc(at.apart, func(earlier apart) bool { return earlier.index == e.Index }), one)
	}
}

// settleApart notes what became of the messages that the commit has failed.
func (at *attempt) settleApart() {
	for i := range at.apart {
		m := &at.apart[i]
		if m.fate == model.RolledBack {
			m.fate = cmp.Or(at.settled.Retried, model.RolledBack)
		}
		if m.fate != model.Deferred && m.index < len(at.delivered) {
			at.delivered[m.index].fate, at.delivered[m.index].reason = m.fate, cmp.Or(m.reason, model.OutcomeDeadLettered)
		}
	}
}

// Settled implements host.AttemptSpan.
func (at *attempt) Settled(s host.Settled) {
	at.settled = s
	at.settleApart()
	at.sampleIfFailing()
	if !at.traced { // so that a queued step does not retain them
		at.result.Logs, at.result.Spans, at.result.Calls, at.result.Statements = nil, nil, nil, nil
	}
	if !s.Stalled {
		at.t.metrics.attempt(at)
	}
	if at.traced || at.kept() {
		at.t.queue(at)
		return
	}
	at.free()
}

// Died implements host.Observer. It emits the span of an attempt whose host crashed (G9).
func (t *Pipeline) Died(d *model.DeadAttempt) {
	if d.Token != "" {
		t.lockExpired(d)
		return
	}
	now := time.Now()
	at := &attempt{
		t: t, queue: d.Queue, reader: d.Reader, number: attemptNumber(&d.Message), messages: 1,
		start: now, settled: host.Settled{Consequence: d.Consequence}, dead: true, uncertain: d.Uncertain, lead: leadOf([]broker.Message{d.Message}),
		reaped: true, delivered: []delivered{{kind: d.Message.Type}},
	}
	at.result.Settlement.Verdict = model.VerdictRollback
	at.result.Settlement.FailReason = model.ReasonHostCrash
	at.result.Settlement.FailText = "the host died or stalled past its lease"
	if d.Uncertain {
		at.result.Settlement.FailText += "; not counted, since the message may not have started"
	}
	t.metrics.attempt(at)
	at.result.Workflow = workflow.CrashReport(&d.Message) // after the metrics, which need a whole report
	if ranStep := at.result.Workflow != nil && !d.Uncertain; ranStep && t.metrics != nil {
		t.metrics.countStep(at)
	}
	if t.traces {
		at.identify([]broker.Message{d.Message})
	}
	at.sampleIfFailing()
	if at.traced || at.kept() {
		t.queue(at)
	}
}

// LeaseLost implements host.Observer.
func (t *Pipeline) LeaseLost(queue, _ string, units int) { t.metrics.leaseLost(queue, units) }
