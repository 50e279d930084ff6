package host

import "parley/broker"

// applyPostponementRules gives a postponement the limit of its plugin, or makes it a failure that counts. Only a handler can fail.
func (m *monitor) applyPostponementRules(s *broker.Settlement, handlerRan bool) {
	if s.Verdict != broker.VerdictPostpone {
		return
	}
	s.MaxPostponement, s.Refund = m.maxPostponement, s.Refund || !handlerRan
	if m.failWhenUnavailable && handlerRan {
		s.Verdict = broker.VerdictRollback
	}
}
