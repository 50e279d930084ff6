package activity

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// What is kept of one failure. The output's bounds apply to each of its three streams, so that a noisy one cannot push out a stack trace in another.
const (
	maxOutputBytes = 8 << 10
	maxOutputLines = 50
	maxStackBytes  = 8 << 10
	maxErrorBytes  = 2 << 10
	maxReasonBytes = 256
	maxMessages    = 100 // of a batch, by which it can be found
)

// The bytes of failures that one host keeps of a plugin.
const (
	failureBurst     = 1 << 20
	failurePerSecond = 64 << 10
	failureOverhead  = 512
	outputOverhead   = 80 // of a line
	keyBytes         = 32
)

// failure is a failed attempt that waits for the writer.
type failure struct {
	api.PluginFailure
	keys []string
}

// failureBudget spends failureBurst.
type failureBudget struct{ byteBudget }

// admits reports whether another failure may be kept. Repeated attempts get only half of the burst, so that in a flood as many different
// messages as possible keep one, and so do the dead letters that a handler asks for.
func (b *failureBudget) admits(now time.Time, isFirstOrLast bool) bool {
	b.refill(now, failurePerSecond)
	return b.spent < failureBurst/2 || isFirstOrLast && b.spent < failureBurst
}

// keepOwnFailures keeps a failure for each message that a commit dead-letters or retries, because the others have not failed.
func (p *plugin) keepOwnFailures(inv *host.Invocation, res *host.Result, own map[int]*model.Effect) {
	for i := range inv.Unit.Messages {
		if own[i] != nil {
			reason, text := ownFailure(own[i])
			p.failedOn(inv.Unit.Messages[i:i+1], inv, res, reason, text)
		}
	}
}

func ownFailure(ending *model.Effect) (reason, text string) {
	if ending.Kind == model.EffectRetry {
		return model.ReasonRetried, ending.RetryText()
	}
	return cmp.Or(ending.Reason, model.OutcomeDeadLettered), ending.Text
}

// failed keeps the end of an attempt's output, and adds a line to the log.
func (p *plugin) failed(inv *host.Invocation, res *host.Result, reason, text string) {
	p.failedOn(inv.Unit.Messages, inv, res, reason, text)
}

func (p *plugin) failedOn(messages []broker.Message, inv *host.Invocation, res *host.Result, reason, text string) {
	if p.recorder.opt.Storage == 0 {
		return
	}
	now, isFirstOrLast := time.Now(), inv.Attempt == 1 || model.Buries(&res.Settlement)
	p.lock()
	defer p.mu.Unlock()
	if isAdmitted := p.budget.admits(now, isFirstOrLast) || p.recorder.opt.KeepAll; !isAdmitted || p.pending.failureBytes >= failureBurst {
		p.pending.stats.DroppedFailures++
		return
	}
	f := failure{PluginFailure: api.PluginFailure{
		Time: api.Time(now), Plugin: p.name, AttemptRef: p.refTo(messages, inv),
		Reason: head(reason, maxReasonBytes), Text: head(text, maxErrorBytes), Stack: head(res.Trap, maxStackBytes),
	}}
	f.Output, f.Truncated = endOf(res.Logs)
	for i := range min(len(messages), maxMessages) {
		m := &messages[i]
		f.keys = append(f.keys, strings.Clone(m.UID(inv.Queue)), StepKey(m.MessageID, m.SequenceNumber))
	}
	var traceBytes int
	f.AttemptTrace, traceBytes = traceOf(inv, res, now)
	f.keys = append(f.keys, idKeys(&f.AttemptRef)...)
	size := failureOverhead + traceBytes + len(f.Text) + len(f.Stack) + keyBytes*len(f.keys)
	for _, line := range f.Output {
		size += outputOverhead + len(line.Text)
	}
	p.budget.spent += size
	p.pending.failures, p.pending.failureBytes = append(p.pending.failures, f), p.pending.failureBytes+size

	level, outcome := "error", "failed"
	if res.Settlement.Verdict == model.VerdictPostpone {
		level, outcome = "warn", "was postponed"
	}
	summary, _, _ := strings.Cut(f.Text, "\n")
	p.pending.addLine(hostLine(level, strings.TrimSuffix(fmt.Sprintf("attempt %d %s: %s: %s", inv.Attempt, outcome, f.Reason, summary), ": "), f.AttemptRef), messages)
}

// endOf returns the last lines of each stream. Of a last line that is too long it keeps the start, where an error and its innermost frames are.
func endOf(logs []model.LogLine) (kept []api.OutputLine, truncated bool) {
	type size struct{ lines, bytes int }
	streams := map[string]size{}
	kept = []api.OutputLine{}
	for i := len(logs) - 1; i >= 0; i-- {
		line := &logs[i]
		s := streams[line.Stream]
		s.lines, s.bytes = s.lines+1, s.bytes+len(line.Text)
		streams[line.Stream] = s
		if s.lines > 1 && (s.lines > maxOutputLines || s.bytes > maxOutputBytes) {
			truncated = true
			continue
		}
		kept = append(kept, outputLine(line, head(line.Text, maxOutputBytes)))
	}
	slices.Reverse(kept)
	return kept, truncated
}

// head returns a copy of the first bytes of text.
func head(text string, bytes int) string {
	if len(text) <= bytes {
		return strings.Clone(text)
	}
	return strings.ToValidUTF8(text[:bytes], "") + " …"
}
