package convert

import (
	"cmp"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// reasonNoHandler begins the description of a postponement by a worker that lacks the message's type.
const reasonNoHandler = "UnknownMessageType"

// StoredSettlement validates s for a message of path, and converts it.
func StoredSettlement(s api.Settlement, path string) (model.Settlement, error) {
	const deadLettersStay = "%s keeps its messages until they are completed, resubmitted or purged"
	changesProperties := len(s.Properties)+len(s.RemoveProperties) > 0
	switch dead := IsDeadLetterPath(path); {
	case s.Reason != "" && s.Action != api.ActionDeadLetter:
		return model.Settlement{}, broker.ErrInvalid.With("a reason is only valid with dead-letter")
	case s.Result != nil && s.Action != api.ActionComplete:
		return model.Settlement{}, broker.ErrInvalid.With("a result is only valid with complete")
	case s.Cause != "" && s.Action != api.ActionAbandon && s.Action != api.ActionDeadLetter:
		return model.Settlement{}, broker.ErrInvalid.With("a cause is only valid with abandon and dead-letter")
	case s.Cause != "" && model.BoundCause(s.Cause) == "":
		return model.Settlement{}, broker.ErrInvalid.With("a cause must be a JSON object with the strings name, message and code, and the objects details and cause")
	case changesProperties && s.Action != api.ActionAbandon && s.Action != api.ActionDeadLetter:
		return model.Settlement{}, broker.ErrInvalid.With("property changes are only valid with abandon and dead-letter")
	case s.Delay != nil && s.Action != api.ActionAbandon && s.Action != api.ActionPostpone:
		return model.Settlement{}, broker.ErrInvalid.With("a delay is only valid with abandon and postpone")
	case s.Delay != nil && *s.Delay < 0:
		return model.Settlement{}, broker.ErrInvalid.With("the delay must not be negative, got %v", *s.Delay)
	case dead && s.Action == api.ActionDeadLetter:
		return model.Settlement{}, broker.ErrDeadLetterAgain.With(deadLettersStay, path)
	case dead && s.Action == api.ActionDefer:
		return model.Settlement{}, broker.ErrDeferDead.With(deadLettersStay, path)
	case dead && changesProperties:
		return model.Settlement{}, broker.ErrInvalid.With("messages in %s cannot be modified: abandon without property changes", path)
	}
	for _, name := range s.RemoveProperties {
		if _, set := s.Properties[name]; set || name == "" {
			return model.Settlement{}, broker.ErrInvalid.With("a property to remove needs a name, and must not also be set; got %q", name)
		}
	}
	switch s.Action {
	case api.ActionComplete:
		commit := model.Settlement{Verdict: model.VerdictCommit}
		if s.Result != nil {
			commit.Effects = []model.Effect{{Kind: model.EffectJobResult, Queue: path, Value: s.Result, IsText: model.IsAmbiguousText(s.ResultType, s.Result)}}
		}
		return commit, nil
	case api.ActionAbandon:
		return abandonment(s), nil
	case api.ActionDeadLetter:
		return model.Settlement{
			Verdict: model.VerdictDeadLetter, Reason: s.Reason, Description: s.Description, Cause: model.BoundCause(s.Cause),
			Properties: s.Properties, PropertyTypes: s.PropertyTypes, Removed: s.RemoveProperties,
		}, nil
	case api.ActionPostpone:
		postpone := model.Settlement{Verdict: model.VerdictPostpone, FailReason: model.ReasonRemoteUnavailable, FailText: cmp.Or(s.Description, "postponed by its receiver")}
		if text, hasNoHandler := strings.CutPrefix(s.Description, reasonNoHandler+": "); hasNoHandler {
			postpone.FailReason, postpone.FailText = reasonNoHandler, text
		}
		if s.Delay != nil {
			postpone.Pause = *s.Delay
			postpone.IsSnooze = postpone.Pause > 0 && postpone.FailReason != reasonNoHandler
		}
		return postpone, nil
	case api.ActionDefer:
		return model.Settlement{Verdict: model.VerdictDefer}, nil
	case api.ActionRelease:
		return model.Settlement{Verdict: model.VerdictRelease}, nil
	}
	return model.Settlement{}, broker.ErrInvalid.With("unknown settle action %q: use complete, abandon, postpone, defer or dead-letter", s.Action)
}

func abandonment(s api.Settlement) model.Settlement {
	pause := time.Duration(-1)
	if s.Delay != nil {
		pause = *s.Delay
	}
	return model.Settlement{
		Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, FailText: cmp.Or(s.Description, "abandoned by its receiver"),
		Pause: pause, Properties: s.Properties, PropertyTypes: s.PropertyTypes, Removed: s.RemoveProperties, Cause: model.BoundCause(s.Cause),
	}
}
