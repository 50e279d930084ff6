package maintain

// HintsAlone turns off the periodic check of all queues, except after a resubscribe, so that only notified or already known work is done.
// Tests use it to show that notifications suffice.
func (m *Maintainer) HintsAlone(alone bool) {
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	m.state.hinted = alone
}
