package wake

import (
	"slices"
	"strings"

	"parley/internal/system/sleep"
)

type jobName struct{ prefix, number string }

// WatchJob returns a channel that receives a value when the job changes, and a function that stops watching. Notifications can be lost.
func (h *Hub) WatchJob(prefix, number string) (<-chan struct{}, func()) {
	name, ch := jobName{prefix, number}, make(chan struct{}, 1)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.jobs[name] = append(h.jobs[name], ch)
	h.start()
	return ch, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.jobs[name] = slices.DeleteFunc(h.jobs[name], func(other chan struct{}) bool { return other == ch }); len(h.jobs[name]) == 0 {
			delete(h.jobs, name)
		}
	}
}

// tellJobs wakes the watchers of the jobs in a notification, which has the job numbers, joined by commas, and the prefix of their queue.
func (h *Hub) tellJobs(notification string) {
	numbers, prefix, _ := strings.Cut(notification, " ")
	h.mu.Lock()
	defer h.mu.Unlock()
	for number := range strings.SplitSeq(numbers, ",") {
		signalAll(h.jobs[jobName{prefix, number}])
	}
}

// tellAllJobs wakes every watcher after a new subscription, because earlier notifications may have been missed.
func (h *Hub) tellAllJobs() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, waiters := range h.jobs {
		signalAll(waiters)
	}
}

func signalAll(waiters []chan struct{}) {
	for _, ch := range waiters {
		sleep.Wake(ch)
	}
}
