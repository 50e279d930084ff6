// Package host runs plugins on queues. It owns when a reader starts and stops, each attempt and its limits, and the drain at the end.
//
// A program embeds a host with parley.NewServer; the names here are for Parley's own packages, and may change.
//
// It depends on the store's interfaces in internal/model, a Runner for each plugin (package host/guest) and an Observer (package tracing). It
// knows no Redis and no WebAssembly. Call New, then Run.
//
// # Parts
//
// Each queue has three parts. Each owns its state, and gets the rest as values, functions or small interfaces, in wiring.go.
//
//	activation   when readers start and stop, and their share of the slots
//	delivery     one reader's turns, slots and prefetch; it reports to a reporter
//	attempts     the plugin's runner, database, jobs, workflows and outage policy
//
// # Loops
//
// Host.Run starts these, each in its file:
//
//	listen       receives the broker's wake-ups                        one a host
//	poller       polls idle queues for lost wake-ups, every 5 s        one a host
//	maintenance  has the broker do what is due, about once a second    one a host
//	restorer     recreates entities lost in a flush                    one a host
//	heartbeat    publishes the queue monitors, once a second           one a host
//	reader       opens a model.Reader, again after an error           up to two a queue, none while it is idle
//	delivery     settles what finished and receives what comes next    the inside of a reader
//	worker       runs the units of slots                               as few as keep up with a reader's slots
//
// Activation has no goroutine of its own. A wake-up goes to a reader with a free slot, or starts one. A
// reader whose slots are all taken wakes the other reader. max_queue_readers counts slots over all hosts; the two readers of a host share them, so
// that one runs units while the other waits for the broker's reply.
//
// # Delivery
//
// A delivery makes one call at a time, a turn, which settles everything that has finished and offers every free slot. When units take only
// microseconds, it waits up to a millisecond for them, so that 32 to 128 go into a turn. It never waits for a unit that takes longer. A slot of a
// fast plugin holds many announced units (window.go), a slow plugin's slot holds one, which keeps the count of crashes exact.
//
// The broker wakes readers only after a receive that found nothing. So a reader that has received something may have more to receive
// (mayHaveMore), and receives again until it finds nothing or is full; then another reader is woken.
//
// decide holds the rules of this loop as a function of its state. Everything else in delivery.go and turn.go carries a decision out.
//
// # A lost lease
//
// A lease is lost when a call returns ErrLockLost, or when no renewal succeeds for as long as it lasts. The delivery cancels its attempts, waits for
// them and reports their results as lost. Its reader opens again. The maintenance of any host counts those attempts and returns their messages.
package host
