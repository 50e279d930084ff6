package wake

import "time"

// pollEvery bounds the delay from a notification that was lost on a healthy subscription: its sender died before its PUBLISH, or a Cluster
// dropped it. The watchers of queues and jobs are not polled here. They can be thousands, and already share more frequent polls.
const pollEvery = 10 * time.Second

// poll has the listeners for events and deployments check Redis, until the hub is closed.
func (h *Hub) poll() {
	ticker := time.NewTicker(pollEvery)
	defer ticker.Stop()
	for {
		select {
		case <-h.stop:
			return
		case <-ticker.C:
		}
		h.tellNews()
		h.mu.Lock()
		close(h.polled)
		h.polled = make(chan struct{})
		h.mu.Unlock()
	}
}

// NextPoll returns a channel that is closed when listeners should next check for a lost notification.
func (h *Hub) NextPoll() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.polled
}
