package brokertest

import (
	"time"

	"parley/internal/model"
)

// keep runs one maintenance pass.
func (e *env) keep() model.MaintenanceReport {
	e.t.Helper()
	rep, err := e.h.Broker.Maintain(e.ctx)
	if err != nil {
		e.t.Fatalf("keep: %v", err)
	}
	return rep
}

// advance moves the clock and runs one maintenance pass.
func (e *env) advance(d time.Duration) model.MaintenanceReport {
	e.t.Helper()
	e.h.Advance(d)
	return e.keep()
}

// expire lets all unrenewed leases expire, and reaps their readers.
func (e *env) expire() model.MaintenanceReport {
	e.t.Helper()
	return e.advance(model.DefaultLease + time.Second)
}

// transmitAll runs maintenance until queue's transmission streams are empty. The backoff is at most 64 s.
func (e *env) transmitAll(queue string) {
	e.t.Helper()
	for range 40 {
		if e.queue(queue).Counts.Transmission == 0 {
			return
		}
		e.h.Advance(5 * time.Second)
		if _, err := e.h.Peer.Maintain(e.ctx); err != nil {
			e.t.Fatalf("keep: %v", err)
		}
	}
	e.t.Fatalf("transmission never ends: %+v", e.queue(queue).Transmit)
}

// faultyCalls runs scene with a fault injected at the 1st, 2nd, 3rd … call of a maintenance pass, until a pass makes fewer calls.
func faultyCalls(e *env, scene func(k int, keep func())) {
	e.t.Helper()
	hit := 0
	for k := range 100 {
		struck := false
		scene(k, func() {
			_, _ = e.h.Broker.Maintain(e.ctx) // it may report the broken connection
			struck = !e.h.Calm()
		})
		if !struck {
			if hit == 0 {
				e.t.Fatalf("no call of the housekeeping was hit")
			}
			return
		}
		hit++
	}
	e.t.Fatalf("one pass of housekeeping makes more than 100 calls")
}

// peerKeep runs one maintenance pass in the other host.
func (e *env) peerKeep() {
	e.t.Helper()
	if _, err := e.h.Peer.Maintain(e.ctx); err != nil {
		e.t.Fatalf("keep: %v", err)
	}
}

// keepFor runs a maintenance pass every second for d.
func (e *env) keepFor(d time.Duration) {
	e.t.Helper()
	for range d / time.Second {
		e.advance(time.Second)
	}
}
