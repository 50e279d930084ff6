package model

import (
	"cmp"
	"maps"
	"time"

	"parley/broker"
)

// Bounds of a batch of plain messages. Its commit is one script, and its messages are locked while they wait.
const (
	MaxBatch     = 1000
	MaxBatchWait = MaxLease
)

// IsBatch reports whether u has several plain messages, which only TurnRequest.Batch asks for.
func (u *Unit) IsBatch() bool { return u.Group == "" && len(u.Messages) > 1 }

// CheckBatch rejects a top and a batch_wait with which a handler on path cannot take batches. queue is nil if its settings are not known.
func CheckBatch(path string, top int, wait time.Duration, queue *broker.QueueSettings) error {
	switch {
	case wait < 0 || wait > MaxBatchWait:
		return broker.ErrInvalid.With("batch_wait must be 0s to %v, got %v", MaxBatchWait, wait)
	case broker.ParsePath(path).Sub != broker.SubNone:
		return broker.ErrInvalid.With("batch_wait does not apply to %s, where a bad message would fail its batch forever; remove it", path)
	case queue != nil && queue.Jobs.On():
		return broker.ErrInvalid.With("batch_wait does not apply to the job queue %q, because each job has a transaction of its own; remove it", path)
	case queue != nil && queue.Fairness.Key != "":
		return broker.ErrInvalid.With("batch_wait does not apply to queue %q, because a batch would mix the tenants of its fairness; remove one of the two", path)
	case top < 2 || top > MaxBatch:
		return broker.ErrInvalid.With("with batch_wait, top is the size of a batch and must be 2 to %d, got %d", MaxBatch, max(top, 1))
	}
	return nil
}

// CheckRetry rejects an EffectRetry of m.
func CheckRetry(m *broker.Message) error {
	switch {
	case m.Dead != nil:
		return broker.ErrInvalid.With("a dead letter cannot be retried singly; fail the attempt instead")
	case m.Conversation != "" || m.SessionID != "" || m.IsJob():
		return broker.ErrInvalid.With("a message of a session, dialog or job cannot be retried singly, since later ones would overtake it; fail the attempt instead")
	}
	return nil
}

// SettlesMessage reports whether e keeps the commit from simply consuming message Index of its unit. The last such effect for a message wins.
func (e *Effect) SettlesMessage() bool {
	return e.Kind == EffectDeadLetter || e.Kind == EffectDefer || e.Kind == EffectRetry
}

// RetryText returns the error of an EffectRetry.
func (e *Effect) RetryText() string { return cmp.Or(e.Text, "the handler asked for a retry") }

// FailsMessage reports whether s dead-letters the whole unit, or commits while it dead-letters or retries one of its messages.
func FailsMessage(s *Settlement) bool { return Buries(s) || s.commits(EffectRetry) }

// OwnFailures returns the effects of s that dead-letter or retry single messages, by the index of each message.
func OwnFailures(s *Settlement) map[int]*Effect {
	if s.Verdict != VerdictCommit || !FailsMessage(s) {
		return nil
	}
	failures := map[int]*Effect{}
	for i := range s.Effects {
		if e := &s.Effects[i]; e.SettlesMessage() {
			failures[e.Index] = e
		}
	}
	maps.DeleteFunc(failures, func(_ int, e *Effect) bool { return e.Kind == EffectDefer })
	return failures
}

// SpareBatch turns the dead letter of a whole batch into a rollback, since its messages are unrelated. Each then comes alone,
// and only those that the handler rejects again are dead-lettered.
func SpareBatch(s *Settlement) {
	if s.Verdict == VerdictDeadLetter && s.Unit.IsBatch() {
		text := "a message of its batch was rejected as " + s.Reason
		*s = Settlement{Unit: s.Unit, Verdict: VerdictRollback, FailReason: ReasonHandlerError, FailText: text, HasOwnLimit: true}
	}
}
