package native

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/sdk/flow"
)

// crash is a panic or a runtime.Goexit in the handler.
type crash struct{ text, stack string }

func (c *crash) Error() string { return c.text }

// handlerError is what a handler's error asks for.
type handlerError struct {
	cause     string
	text      string
	dead      *deadLetter
	postponed bool
	pause     time.Duration // <0: the queue's backoff
}

func (e *handlerError) Error() string { return e.text }

func classify(err error) *handlerError {
	e := &handlerError{text: err.Error(), pause: -1, cause: flow.EncodeCause(err)}
	e.dead, _ = errors.AsType[*deadLetter](err)
	if retry, ok := errors.AsType[*retryAfter](err); ok {
		e.pause = retry.pause
	}
	if p, ok := errors.AsType[*postponement](err); ok {
		e.postponed, e.pause = true, p.pause
	}
	if e.dead == nil && !e.postponed && e.pause < 0 && isDialogOver(err) {
		e.dead = &deadLetter{broker.ErrConversationEnded.Reason, e.text}
	}
	return e
}

// isDialogOver reports an error that no retry can fix, and whose rollbacks would turn the queue off. These are the errors that a plugin sees as
// ERR_CONVERSATION_STATE.
func isDialogOver(err error) bool {
	return errors.Is(err, broker.ErrConversationEnded) || errors.Is(err, broker.ErrConversationState) ||
		errors.Is(err, broker.ErrTimerState) || errors.Is(err, broker.ErrMoveState)
}

// fail settles an attempt that does not commit. res starts as a release. err is nil if only staging failed.
func (r *Runner) fail(res *host.Result, a *attempt, err error, interrupted, timedOut bool) {
	s := &res.Settlement
	rollback := func(reason, text string) {
		s.Verdict, s.FailReason, s.FailText, s.Pause = model.VerdictRollback, reason, truncate(text), -1
	}
	asked, _ := err.(*handlerError)
	crashed, _ := err.(*crash)
	switch {
	case errors.Is(a.failure, model.ErrNoAnswer) && !interrupted: // not the message's fault, whatever the handler returned
		res.Fault = a.failure
	case errors.Is(a.failure, ErrEffectLimit):
		rollback(model.ReasonEffectLimit, a.failure.Error())
	case asked != nil && asked.dead != nil && !interrupted:
		s.Verdict, s.Reason, s.Description = model.VerdictDeadLetter, truncate(asked.dead.reason), truncate(asked.dead.description)
	case interrupted:
	case crashed != nil:
		res.Trap = truncate(crashed.text + "\n" + crashed.stack)
		rollback(model.ReasonHandlerError, crashed.text)
		a.messages[0].Logger().Error("a handler crashed; its attempt is rolled back", slog.String("error", s.FailText), slog.String("stack", crashed.stack))
	case asked != nil && asked.postponed:
		rollback(model.ReasonRemoteUnavailable, asked.text)
		s.Verdict, s.Pause, s.IsSnooze = model.VerdictPostpone, asked.pause, asked.pause > 0
	case timedOut || asked == nil:
		limit := r.opts.Timeout
		if a.step != nil {
			limit = a.step.timeout
		}
		text := fmt.Sprintf("timed out after %v", limit)
		if err != nil {
			text += ": " + err.Error()
		}
		rollback(model.ReasonDeadlineExceeded, text)
	default:
		rollback(model.ReasonHandlerError, asked.text)
		s.Pause = asked.pause
		if s.Unit.Messages[0].IsJob() {
			s.Cause = model.BoundCause(asked.cause)
		}
	}
}

// maxText bounds the texts that an attempt passes to logs and spans. The broker stores less.
const maxText = 16 << 10

func truncate(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxText)], "\uFFFD")
}
