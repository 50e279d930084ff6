package activity

import (
	"context"
	"errors"
	"strings"
	"time"

	"parley/api"
	"parley/host"
	"parley/internal/model"
)

// An attempt is slow from minSlow on, if it took slowFactor times as long as is usual for its type, or is the slowest of its type in that
// minute so far. So a handler that is always slow leaves a few examples, which do not evict an outlier.
const (
	minSlow      = 100 * time.Millisecond
	slowFactor   = 4
	recordPeriod = time.Minute
)

// The bytes of slow attempts, and of sampled ones, that one host keeps of a plugin.
const (
	attemptBurst     = 256 << 10
	attemptPerSecond = 8 << 10
	attemptOverhead  = 512

	maxPendingAttemptBytes = 4 << 20 // with Options.KeepAll
)

// pace is what a plugin has learned of the durations of one message type.
type pace struct {
	usual    time.Duration
	record   time.Duration
	recordAt time.Time
}

// isSlow also learns from the duration of a commit. What is usual falls quickly and rises slowly, so that neither a cold start nor an outlier hides the next.
func (p *pace) isSlow(took time.Duration, isCommit bool) bool {
	isOutlier := p.usual > 0 && took >= slowFactor*p.usual
	switch {
	case !isCommit:
	case p.usual == 0:
		p.usual = took
	case took < p.usual:
		p.usual -= (p.usual - took) / 2
	default:
		p.usual += min(took-p.usual, p.usual) / 16
	}
	if took < minSlow {
		return false
	}
	if now := time.Now(); took > p.record || now.Sub(p.recordAt) > recordPeriod {
		p.record, p.recordAt = took, now
		return true
	}
	return isOutlier
}

// byteBudget is a token bucket.
type byteBudget struct {
	spent int
	at    time.Time
}

func (b *byteBudget) refill(now time.Time, perSecond float64) {
	if refill := int(min(now.Sub(b.at), time.Minute).Seconds() * perSecond); refill > 0 {
		b.spent, b.at = max(b.spent-refill, 0), now
	}
}

// keptAttempt waits for the writer.
type keptAttempt struct {
	api.RecentAttempt
	keys []string
}

func idKeys(ref *api.AttemptRef) []string {
	keys := []string{IDKey(ref.MessageID)}
	if ref.TraceID != "" {
		keys = append(keys, IDKey(ref.TraceID))
	}
	return keys
}

// keepAttempt keeps the trace of an attempt that is slow, or that has more to show than its step in the trail and is sampled or a retry.
func (p *plugin) keepAttempt(inv *host.Invocation, res *host.Result, isSlow bool, reason, text string) {
	opt := &p.recorder.opt
	hasDetails := len(res.Spans)+len(res.Calls)+len(res.Statements)+len(res.Attributes) > 0
	isWanted := isSlow || opt.KeepAll || hasDetails && (inv.Trace != nil && isSampled(inv) || host.IsRetry(inv.Unit))
	if opt.Storage == 0 || !isWanted {
		return
	}
	now, budget := time.Now(), &p.sampledBudget
	if isSlow {
		budget = &p.slowBudget
	}
	p.lock()
	defer p.mu.Unlock()
	budget.refill(now, attemptPerSecond)
	isSlowerStill := isSlow && res.Elapsed >= 2*p.lastSlow
	hasRoom := budget.spent < attemptBurst || isSlowerStill && budget.spent < 2*attemptBurst
	if opt.KeepAll {
		hasRoom = p.pending.attemptBytes < maxPendingAttemptBytes || isSlow && p.pending.attemptBytes < 2*maxPendingAttemptBytes
	}
	if !hasRoom {
		opt.Unstored(1)
		return
	}
	if isSlow {
		p.lastSlow = res.Elapsed
	}
	trace, size := traceOf(inv, res, now)
	a := keptAttempt{RecentAttempt: api.RecentAttempt{Time: api.Time(now), Plugin: p.name, AttemptRef: p.ref(inv), AttemptTrace: trace, Slow: isSlow}}
	a.Reason, a.Text = head(reason, maxReasonBytes), head(text, maxErrorBytes)
	size += len(a.Text)
	a.keys = append(idKeys(&a.AttemptRef), StepKey(a.MessageID, a.SequenceNumber))
	for i := range min(len(inv.Unit.Messages), maxMessages) {
		if m := &inv.Unit.Messages[i]; m.SequenceNumber != a.SequenceNumber {
			a.keys, size = append(a.keys, IDKey(m.MessageID), StepKey(m.MessageID, m.SequenceNumber)), size+2*keyBytes
		}
	}
	budget.spent += size + attemptOverhead
	p.pending.attempts, p.pending.attemptBytes = append(p.pending.attempts, a), p.pending.attemptBytes+size+attemptOverhead
}

// isSampled avoids formatting the attempt's context if it can.
func isSampled(inv *host.Invocation) bool {
	if span, ok := inv.Trace.(interface{ IsSampled() bool }); ok {
		return span.IsSampled()
	}
	return strings.HasSuffix(inv.Traceparent(), "1")
}

func (r *Recorder) writeAttempts(ctx context.Context, p *plugin, taken *pending) error {
	var slow, sampled []model.ActivityEntry
	for i := range taken.attempts {
		a := &taken.attempts[i]
		a.Reason, a.Text = r.opt.Redact(a.Reason), r.opt.Redact(a.Text)
		redactTrace(&a.AttemptTrace, r.opt.Redact)
		if entry := (model.ActivityEntry{Keys: a.keys, Data: encode(a.RecentAttempt)}); a.Slow {
			slow = append(slow, entry)
		} else {
			sampled = append(sampled, entry)
		}
	}
	capBytes := p.written.storage / attemptShare
	if r.opt.KeepAll {
		capBytes = p.written.storage
	}
	storedSlow, slowErr := r.opt.Store.Append(ctx, SlowLog(p.queue), capBytes, slow)
	storedSampled, sampledErr := r.opt.Store.Append(ctx, SampledLog(p.queue), capBytes, sampled)
	r.opt.Unstored(len(taken.attempts) - storedSlow - storedSampled)
	return errors.Join(slowErr, sampledErr)
}
