// Package host runs plugins on queues. It owns when a reader starts and stops, each attempt and its limits, and the drain at the end.
//
// It may touch the roles of package broker, a Runner for each plugin (package host/guest) and an Observer (package tracing). It knows no Redis and
// no WebAssembly. The command calls it, and so may any program that embeds Parley: New, then Run.
//
// # Loops
//
// Host.Run starts these, each in its file:
//
//	listen       takes wake-ups of the broker                          one a host
//	poller       looks at idle queues for lost wake-ups, every 5 s     one a host
//	maintenance  has the broker do what is due, about once a second    one a host
//	restorer     defines entities again that a flush took              one a host
//	heartbeat    publishes the queue monitors, once a second           one a host
//	reader       opens a broker.Reader, again after an error           up to two a queue, none while it is idle
//	delivery     settles what finished and receives what comes next    the inside of a reader
//	worker       runs the units of slots                               as few as keep up with a reader's slots
//
// Each queue has a monitor, which starts readers and has no goroutine of its own. A wake-up goes to a reader with a free slot, or starts one. A
// reader whose slots are all taken has the other reader look. max_queue_readers counts slots over all hosts; the two readers of a host share
// them, so that one runs units while the other waits for the broker's reply.
//
// # Delivery
//
// A delivery makes one call at a time, a turn, which settles everything that has finished and offers every free slot. While units run that take
// microseconds it waits up to a millisecond for them, so that 32 to 128 go into a turn. It never waits for a unit that takes longer. A slot of a
// fast plugin holds up to 32 announced units, that of a slow one a single one, which keeps the count of crashes exact.
//
// The broker wakes readers only after a receive that found nothing. So a reader that has received something may have more to receive
// (mayHaveMore), and receives again until it finds nothing or is full; then another reader looks.
//
// decide holds the rules of this loop as a function of its state. Everything else in delivery.go and turn.go carries a decision out.
package host
