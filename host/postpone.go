package host

import "parley/broker"

// applyPostponementRules applies the plugin's limits to a postponement, or turns it into a counted failure. It does the latter
// only if the handler ran.
func (m *monitor) applyPostponementRules(s *broker.Settlement, handlerRan bool) {
	if s.Verdict != broker.VerdictPostpone {
		return
	}
	s.MaxPostponement, s.Refund = m.maxPostponement, s.Refund || !handlerRan
	if m.failWhenUnavailable && handlerRan {
		s.Verdict = broker.VerdictRollback
	}
}
