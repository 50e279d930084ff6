package wake

// ListenUnattempted calls f with the prefix of each queue that has noted a dead letter without an attempt, and with "" when that may have been missed.
func (h *Hub) ListenUnattempted(f func(prefix string)) (stop func()) {
	return h.listenAmong(h.notes, f)
}
