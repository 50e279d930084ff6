package main

import (
	"slices"
	"sync"
	"time"
)

const keyedRetry verb = "retry with its key"

// keyedSends are those that their clients retry after a loss, with the same idempotency key. Each must then commit exactly once,
// whether or not Redis had lost it and its key.
type keyedSends struct {
	mu    sync.Mutex // guards sends
	sends []keyedSend
}

type keyedSend struct {
	begin time.Time // of the first call
	ids   []string
	call  func() error
}

// retriesAfterLoss leaves out the clients whose sends take no key, or depend on the jobs before them.
func (p *plan) retriesAfterLoss(c *client) bool {
	takesKey := c.style == plainSends || c.style == session || c.style == job
	return p.has["keyed-retry"] && takesKey && slices.Contains(p.clients, c)
}

// idempotencyWindow returns one whose current half does not end during the run: only within that does the inbox know a lost key.
func idempotencyWindow() time.Duration {
	now, window := time.Now(), 24*time.Hour
	half := func(t time.Time) int64 { return t.UnixMicro() / (window / 2).Microseconds() }
	for half(now) != half(now.Add(time.Hour)) {
		window += time.Hour
	}
	return window
}

func (k *keyedSends) remember(begin time.Time, ids []string, call func() error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.sends = append(k.sends, keyedSend{begin, ids, call})
}

// keyedSendsInDoubt returns those that a loss may have taken back. A retry comes after the later messages of its session.
func (w *world) keyedSendsInDoubt() (doubted []keyedSend) {
	w.keyed.mu.Lock()
	defer w.keyed.mu.Unlock()
	for _, s := range w.keyed.sends {
		if stored, _ := w.happened(sendMessage, s.ids[0]); stored != maybe {
			continue
		}
		doubted = append(doubted, s)
		for _, id := range s.ids {
			w.history.add(event{verb: reordered, subject: id, begin: s.begin})
		}
	}
	return doubted
}

// retryDuringRecovery races with the sweep that restores the first call's work.
func (w *world) retryDuringRecovery() {
	for _, s := range w.keyedSendsInDoubt() {
		_ = w.record(keyedRetry, s.call, s.ids...) // retryAfterFaults settles the doubt
	}
}

// retryAfterFaults records each accepted retry as a send that began with the first call, since that may be the one that was stored.
func (w *world) retryAfterFaults() {
	for _, s := range w.keyedSendsInDoubt() {
		if w.record(keyedRetry, s.call, s.ids...) != nil {
			continue
		}
		for _, id := range s.ids {
			w.history.add(event{verb: sendMessage, subject: id, begin: s.begin, lasts: true, detail: "by its retry"})
		}
	}
}
