package cases

import (
	"fmt"

	"parley/broker"
)

// late reports whether a real broker refuses a commit, since an effect is about a
// conversation that one before it has ended, and makes a rollback of it. No call tells the handler:
// what is staged is looked at as a whole when the unit commits.
func late(s *broker.Settlement) bool {
	ended := map[string]bool{}
	for i := range s.Effects {
		e := &s.Effects[i]
		switch e.Kind {
		case broker.EffectEnd, broker.EffectSend, broker.EffectTimer, broker.EffectCancelTimer, broker.EffectMove:
		default:
			continue
		}
		if ended[e.Conversation] {
			text := fmt.Sprintf("%d: an effect was refused at commit", broker.ErrUnknownConversation.Number)
			*s = broker.Settlement{Unit: s.Unit, Verdict: broker.VerdictRollback, FailReason: broker.ReasonHandlerError, FailText: text, Pause: -1}
			return true
		}
		ended[e.Conversation] = e.Kind == broker.EffectEnd
	}
	return false
}
