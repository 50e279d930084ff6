package tracing

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// Limits on the trail steps that are queued, and on those stored per call.
const (
	maxSteps      = 4096
	stepsTogether = 256
	keepLimit     = 5 * time.Second
)

// setupSteps starts the pipe that stores trail steps.
func (t *Pipeline) setupSteps() {
	if t.opt.Keep == nil {
		return
	}
	t.steps = &pipe[broker.Step]{
		export: t.keep, count: stepsTogether, delay: defaultDelay / 4,
		size: func(s broker.Step) int { return 512 + len(s.Text) + 64*(len(s.Sent)+len(s.Batch)) },
	}
	t.waitingSteps = t.steps.startWithBacklog(maxSteps, func(s broker.Step) {
		if s.Reason == "" {
			t.CountUnstored(1)
		} else {
			t.countDrop(&t.lostSteps, 1, "Redis does not store failed attempts for parley trace as fast as they come")
		}
	})
}

// keep stores steps. A failure only leaves a gap in parley trace.
func (t *Pipeline) keep(steps []broker.Step, _ int) {
	ctx, cancel := context.WithTimeout(t.life, keepLimit)
	defer cancel()
	if err := t.opt.Keep(ctx, steps); err != nil {
		t.countDrop(&t.lostSteps, len(steps), "steps for parley trace could not be stored: "+err.Error())
	}
}

// note queues a trail step.
func (t *Pipeline) note(of stepper, r rank) {
	if t.steps == nil {
		return
	}
	if at, ok := of.(*attempt); ok && r == rankQuick && at.isPlainCommit() && !t.commitSteps.admits(at.queue, at.end()) {
		t.CountUnstored(1)
		return
	}
	t.waitingSteps.add(of.step(), r, 0)
}

// commitStepsPerSecond bounds the steps of first attempts that commit quickly, for each queue. A step costs Redis more than its delivery, and at this
// rate a queue's trail covers only ten seconds already. Their spans are exported all the same.
const commitStepsPerSecond = 1000

// commitSteps counts them.
type commitSteps struct {
	mu      sync.Mutex // guards the rest
	second  int64
	byQueue map[string]int
}

func (c *commitSteps) admits(queue string, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if second := now.Unix(); second != c.second || c.byQueue == nil {
		c.second, c.byQueue = second, map[string]int{}
	}
	c.byQueue[queue]++
	return c.byQueue[queue] <= commitStepsPerSecond
}

func (at *attempt) isPlainCommit() bool {
	return at.settled.Consequence == model.Committed && !at.isRetry && len(at.apart) == 0
}

// stepper is an operation that is recorded as a trail step.
type stepper interface{ step() broker.Step }

// kept reports whether the attempt is recorded for parley trace, as it always is if it did not consume all its messages, or follows one that did not commit.
func (at *attempt) kept() bool {
	c := at.settled.Consequence
	return at.t.steps != nil && (at.traced || at.cancelled() || c != model.Released && !at.isPlainCommit())
}

// step implements stepper.
func (at *attempt) step() broker.Step {
	m := &at.lead
	s := broker.Step{
		Kind: model.StepAttempt, At: at.end(), Queue: at.queue, MessageID: m.id, Number: m.number, Attempt: at.number,
		Outcome: at.outcome(), Reason: at.errorType(), Text: clean(cut(at.description(), model.MaxAttemptText)), Plugin: at.plugin, Reader: at.reader,
		Hops: m.hops, Resubmitted: m.resubmitted, MessageType: m.kind, Conversation: m.conversation, ErrorCode: m.errorCode, Waited: at.leadWait,
		JobUID: m.jobUID,
	}
	if s.WorkflowStep = at.result.Workflow.Summary(); at.result.Settlement.Ran != nil {
		s.WorkflowStep = at.result.Settlement.Ran.Step
	}
	if s.At.IsZero() {
		s.At = time.Now()
	}
	if !at.start.IsZero() {
		s.Took = s.At.Sub(at.start)
	}
	if at.context.IsValid() {
		s.TraceID, s.SpanID = at.context.TraceID().String(), at.context.SpanID().String()
	}
	s.Origin, s.Sender = namesOf(m.sender)
	s.Loading, s.SinceLoad = at.load.Within(at.leadWait, at.start)
	for _, other := range at.batch {
		origin, sender := namesOf(other.sender)
		s.Batch = append(s.Batch, broker.BatchedMessage{
			MessageID: other.id, Number: other.number, Resubmitted: other.resubmitted, Origin: origin, Sender: sender, Waited: other.wait,
		})
	}
	if at.settled.Consequence == model.Deferred {
		s.Outcome = outcomeDeferred
	}
	if at.settled.Consequence == model.Committed {
		at.addOwnOutcomes(&s)
		for _, sent := range at.sends {
			s.Sent = append(s.Sent, broker.SentStep{
				Kind: sent.kind, To: sent.to.address(), Service: sent.to.service(), SpanID: sent.id.String(), MessageType: sent.messageType, ErrorCode: sent.errorCode,
			})
		}
	}
	return s
}

// These are only in steps. Spans and metrics count a deferral as a commit, and a retried message as rolled back.
const outcomeDeferred, outcomeRetried = "deferred", "retried"

// addOwnOutcomes gives each message of a commit its own outcome, if the commit has set any apart.
func (at *attempt) addOwnOutcomes(s *broker.Step) {
	if len(at.apart) == 0 {
		return
	}
	outcome, reason, text := s.Outcome, s.Reason, s.Text
	endingOf := func(number int64) (string, string, string) {
		i := slices.IndexFunc(at.apart, func(a apart) bool { return a.number == number })
		switch {
		case i < 0:
			return outcome, reason, text
		case at.apart[i].fate == model.RolledBack:
			return outcomeRetried, at.apart[i].reason, clean(cut(at.apart[i].description, model.MaxAttemptText))
		case at.apart[i].fate != model.Deferred:
			return outcomes[at.apart[i].fate], cmp.Or(at.apart[i].reason, model.OutcomeDeadLettered), clean(cut(at.apart[i].description, model.MaxAttemptText))
		}
		return outcomeDeferred, "", ""
	}
	s.Outcome, s.Reason, s.Text = endingOf(s.Number)
	for i := range s.Batch {
		m := &s.Batch[i]
		m.Outcome, m.Reason, m.Text = endingOf(m.Number)
	}
}

// step implements stepper.
func (p *production) step() broker.Step {
	s := broker.Step{Kind: model.StepSend, At: p.end, Took: p.end.Sub(p.start), Queue: p.to.address(), MessageID: p.messageID(), Number: p.receipt.SequenceNumber}
	s.Conversation, s.Service = p.to.conversation, p.to.service()
	s.TraceID, s.SpanID = namesOf(p.context())
	s.Origin, s.Sender = namesOf(p.parent)
	if p.err != nil {
		s.Outcome, s.Text = "refused", clean(cut(p.err.Error(), model.MaxAttemptText))
	}
	return s
}

func namesOf(sc trace.SpanContext) (traceID, spanID string) {
	if !sc.IsValid() {
		return "", ""
	}
	return sc.TraceID().String(), sc.SpanID().String()
}

// Failures returns t for host.Config, or nil when no steps are kept.
func (t *Pipeline) Failures() host.Failures {
	if t.steps == nil {
		return nil
	}
	return t
}

// Failed implements host.Failures: it keeps the step of an attempt that nothing observed.
func (t *Pipeline) Failed(a *host.Attempt, s *model.Settlement, settled host.Settled) {
	at := &attempt{t: t, queue: a.Queue, plugin: a.Plugin, digest: a.Digest, reader: a.Reader, number: a.Number, settled: settled, start: a.Start}
	at.lead = leadOf(a.Unit.Messages)
	at.wait, at.hasWait = a.Unit.WaitUntil(a.Start)
	at.noteMessages(a)
	if s.Verdict == model.VerdictCommit {
		at.setApart(a.Unit.Messages, s.Effects)
		at.settleApart()
	}
	at.result.Settlement = *s
	at.result.Settlement.Effects, at.result.Settlement.Unit = nil, nil
	t.queue(at)
}

// Recovered is Failed for a commit that ends a retry, or dead-letters, retries or defers a message. The host calls it if its Failures has it.
func (t *Pipeline) Recovered(a *host.Attempt, s *model.Settlement, settled host.Settled) {
	t.Failed(a, s, settled)
}
