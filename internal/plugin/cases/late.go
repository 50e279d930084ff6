package cases

import (
	"fmt"

	"parley/broker"
	"parley/internal/model"
)

// late turns s into a rollback, and returns true, if a real broker would reject its commit because an effect uses a
// conversation that an earlier effect ended. The handler gets no error for that, since effects are checked together at
// commit.
func late(s *model.Settlement) bool {
	ended := map[string]bool{}
	for i := range s.Effects {
		e := &s.Effects[i]
		switch e.Kind {
		case model.EffectEnd, model.EffectSend, model.EffectTimer, model.EffectCancelTimer, model.EffectMove:
		default:
			continue
		}
		if ended[e.Conversation] {
			text := fmt.Sprintf("%d: an effect was refused at commit", broker.ErrUnknownConversation.Number)
			*s = model.Settlement{Unit: s.Unit, Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, FailText: text, Pause: -1}
			return true
		}
		ended[e.Conversation] = e.Kind == model.EffectEnd
	}
	return false
}
