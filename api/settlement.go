package api

import (
	"cmp"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// Action is how a received message is settled.
type Action string

// The settle actions.
const (
	ActionComplete   Action = "complete"    // remove the message
	ActionAbandon    Action = "abandon"     // redeliver it, and count a failed delivery
	ActionDefer      Action = "defer"       // keep it for a receive by sequence number
	ActionDeadLetter Action = "dead-letter" // move it to the dead-letter queue
	ActionRelease    Action = "release"     // redeliver it without counting a delivery
	ActionPostpone   Action = "postpone"    // redeliver it after a delay, without counting a delivery
)

// reasonNoHandler begins the description of a postponement by a worker that lacks the message's type.
const reasonNoHandler = "UnknownMessageType"

// Settlement is an action with its options.
type Settlement struct {
	Action      Action
	Reason      string // for ActionDeadLetter
	Description string // for ActionDeadLetter, or the error of ActionAbandon and ActionPostpone
	Result      []byte // for ActionComplete of a job; nil: none
	ResultType  string // the content type of Result; text/plain makes it a string
	Cause       string // for ActionAbandon and ActionDeadLetter of a job: the error as JSON, for its parent; see model.BoundCause

	// Delay is for ActionAbandon, where nil uses the queue's retry backoff, and for ActionPostpone, where nil or zero means 1 s, doubling to 5 min.
	Delay *time.Duration

	// The remaining fields are for ActionAbandon and ActionDeadLetter.
	Properties       map[string]string
	PropertyTypes    map[string]broker.PropertyType // of the Properties that are not text
	RemoveProperties []string
}

// SettleRequest settles a message by its lock token. Any client that knows the token may do so.
type SettleRequest struct {
	Path, LockToken string
	Settlement
}

// Broker validates s for a message of path, and converts it.
func (s Settlement) Broker(path string) (model.Settlement, error) {
	const deadLettersStay = "%s keeps its messages until they are completed, resubmitted or purged"
	changesProperties := len(s.Properties)+len(s.RemoveProperties) > 0
	switch dead := IsDeadLetterPath(path); {
	case s.Reason != "" && s.Action != ActionDeadLetter:
		return model.Settlement{}, invalid("a reason is only valid with dead-letter")
	case s.Result != nil && s.Action != ActionComplete:
		return model.Settlement{}, invalid("a result is only valid with complete")
	case s.Cause != "" && s.Action != ActionAbandon && s.Action != ActionDeadLetter:
		return model.Settlement{}, invalid("a cause is only valid with abandon and dead-letter")
	case s.Cause != "" && model.BoundCause(s.Cause) == "":
		return model.Settlement{}, invalid("a cause must be a JSON object with the strings name, message and code, and the objects details and cause")
	case changesProperties && s.Action != ActionAbandon && s.Action != ActionDeadLetter:
		return model.Settlement{}, invalid("property changes are only valid with abandon and dead-letter")
	case s.Delay != nil && s.Action != ActionAbandon && s.Action != ActionPostpone:
		return model.Settlement{}, invalid("a delay is only valid with abandon and postpone")
	case s.Delay != nil && *s.Delay < 0:
		return model.Settlement{}, invalid("the delay must not be negative, got %v", *s.Delay)
	case dead && s.Action == ActionDeadLetter:
		return model.Settlement{}, broker.ErrDeadLetterAgain.With(deadLettersStay, path)
	case dead && s.Action == ActionDefer:
		return model.Settlement{}, broker.ErrDeferDead.With(deadLettersStay, path)
	case dead && changesProperties:
		return model.Settlement{}, invalid("messages in %s cannot be modified: abandon without property changes", path)
	}
	for _, name := range s.RemoveProperties {
		if _, set := s.Properties[name]; set || name == "" {
			return model.Settlement{}, invalid("a property to remove needs a name, and must not also be set; got %q", name)
		}
	}
	switch s.Action {
	case ActionComplete:
		commit := model.Settlement{Verdict: model.VerdictCommit}
		if s.Result != nil {
			commit.Effects = []model.Effect{{Kind: model.EffectJobResult, Queue: path, Value: s.Result, IsText: model.IsAmbiguousText(s.ResultType, s.Result)}}
		}
		return commit, nil
	case ActionAbandon:
		return s.abandon(), nil
	case ActionDeadLetter:
		return model.Settlement{
			Verdict: model.VerdictDeadLetter, Reason: s.Reason, Description: s.Description, Cause: model.BoundCause(s.Cause),
			Properties: s.Properties, PropertyTypes: s.PropertyTypes, Removed: s.RemoveProperties,
		}, nil
	case ActionPostpone:
		postpone := model.Settlement{Verdict: model.VerdictPostpone, FailReason: model.ReasonRemoteUnavailable, FailText: cmp.Or(s.Description, "postponed by its receiver")}
		if text, hasNoHandler := strings.CutPrefix(s.Description, reasonNoHandler+": "); hasNoHandler {
			postpone.FailReason, postpone.FailText = reasonNoHandler, text
		}
		if s.Delay != nil {
			postpone.Pause = *s.Delay
			postpone.IsSnooze = postpone.Pause > 0 && postpone.FailReason != reasonNoHandler
		}
		return postpone, nil
	case ActionDefer:
		return model.Settlement{Verdict: model.VerdictDefer}, nil
	case ActionRelease:
		return model.Settlement{Verdict: model.VerdictRelease}, nil
	}
	return model.Settlement{}, invalid("unknown settle action %q: use complete, abandon, postpone, defer or dead-letter", s.Action)
}

func (s Settlement) abandon() model.Settlement {
	pause := time.Duration(-1)
	if s.Delay != nil {
		pause = *s.Delay
	}
	return model.Settlement{
		Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, FailText: cmp.Or(s.Description, "abandoned by its receiver"),
		Pause: pause, Properties: s.Properties, PropertyTypes: s.PropertyTypes, Removed: s.RemoveProperties, Cause: model.BoundCause(s.Cause),
	}
}
