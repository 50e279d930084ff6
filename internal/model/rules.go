package model

import (
	"math"
	"slices"
	"time"

	"parley/broker"
)

// Expiry is when a message expires: at the end of its own time to live or of its queue's default, whichever is sooner; zero for never. own is
// the message's own expiry, zero for none. queue is the default TTL, 0 for none, counted from enqueued, so changing the default also affects
// waiting messages (TL-1, TL-3). Dialog messages never expire: their dialog has a lifetime.
func Expiry(enqueued, own time.Time, queue time.Duration) time.Time {
	if end := enqueued.Add(queue); queue > 0 && (own.IsZero() || end.Before(own)) {
		return end
	}
	return own
}

// RetryPause is the backoff after the deliveries-th failure: Initial × Multiplier^(deliveries−1), at most Max or, when Max is
// 0, MaxLifetime, less a share of Jitter chosen by random (0…1). Whole milliseconds, rounded down. It is 0 if Initial is 0.
func RetryPause(deliveries int, r broker.Retry, random float64) time.Duration {
	if r.Initial <= 0 {
		return 0
	}
	ms := float64(r.Initial.Milliseconds())
	limit := float64(r.Max.Milliseconds())
	if r.Max <= 0 {
		limit = float64(MaxLifetime.Milliseconds())
	}
	for range deliveries - 1 {
		ms *= r.Multiplier
		if ms >= limit {
			break
		}
	}
	ms = min(ms, limit)
	return time.Duration(math.Floor(ms*(1-r.Jitter*random))) * time.Millisecond
}

// MaxAskedPause caps the delay that a handler can request with retry_after, unless the queue's Retry.Max is longer. A longer delay would
// in effect hide the message for good.
const MaxAskedPause = 24 * time.Hour

// AskedPause returns the retry delay granted to a handler that requests asked; see MaxAskedPause.
func AskedPause(asked time.Duration, r broker.Retry) time.Duration {
	return min(asked, max(r.Max, MaxAskedPause))
}

// AutoEnd adds to a commit the END of each conversation whose EndDialog or Error is in the unit and which the handler did not end
// itself, when the queue asks for it. A message that it dead-letters was not handled, so it ends nothing. Other
// verdicts stay as they are. An Error overtakes the messages before it, and no handler chose to discard those, so they become dead letters.
func AutoEnd(s *Settlement) {
	if s.Verdict != VerdictCommit || !s.Unit.AutoEnd {
		return
	}
	for i := range s.Unit.Messages {
		m := &s.Unit.Messages[i]
		if (m.Kind == broker.KindEndDialog || m.Kind == broker.KindError) && !buries(s.Effects, i) && !ends(s.Effects, m.Conversation) {
			s.Effects = append(s.Effects, Effect{Kind: EffectEnd, Conversation: m.Conversation, Reason: ReasonNoConversation})
		}
	}
}

// Buries reports whether s dead-letters the whole unit or any of its messages.
func Buries(s *Settlement) bool { return s.Verdict == VerdictDeadLetter || s.commits(EffectDeadLetter) }

// Defers reports whether s defers any message.
func Defers(s *Settlement) bool { return s.Verdict == VerdictDefer || s.commits(EffectDefer) }

// commits reports whether s is a commit with an effect of that kind.
func (s *Settlement) commits(kind EffectKind) bool {
	return s.Verdict == VerdictCommit && slices.ContainsFunc(s.Effects, func(e Effect) bool { return e.Kind == kind })
}

// buries reports whether effects dead-letter message i of the unit.
func buries(effects []Effect, i int) bool {
	return slices.ContainsFunc(effects, func(e Effect) bool { return e.Kind == EffectDeadLetter && e.Index == i })
}

func ends(effects []Effect, conversation string) bool {
	return slices.ContainsFunc(effects, func(e Effect) bool { return e.Kind == EffectEnd && e.Conversation == conversation })
}
