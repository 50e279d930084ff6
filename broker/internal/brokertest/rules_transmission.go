package brokertest

import (
	"time"

	"parley/broker"
)

// transmissionRules are about the transmission queue (TX).
var transmissionRules = []test{
	{"a refused transmission is tried again though the clock is set back (TX-2)", func(e *env) {
		c := e.dialog.begin()
		e.status(workQueue, broker.QueueOff)
		e.dialog.say(c, "m")
		before := pauses(e, 6)
		e.h.Advance(-2 * time.Hour)
		e.keepFor(5 * time.Second)
		left := e.queue(homeQueue).Transmit[0].NextTry.Sub(e.snapshot(homeQueue).Now)
		e.equal("next try", []any{left <= 64*time.Second, len(before)}, "[true 6]")
	}},
	{"a refused transmission is tried again after 4, 8, 16, 32, then every 64 seconds (TX-2)", transmitPauses},
	{"an unknown service is no error (TX-3)", unknownService},
	{"the order of a conversation survives every refusal (G2)", func(e *env) {
		a, b := e.dialog.begin(), e.dialog.begin()
		e.status(workQueue, broker.QueueOff)
		e.dialog.say(a, "a0")
		e.dialog.say(b, "b0")
		e.keepFor(20 * time.Second)
		e.dialog.say(a, "a1")
		e.dialog.say(b, "b1")
		e.dialog.end(a, 0)
		e.status(workQueue, broker.QueueActive)
		e.transmitAll(homeQueue)
		e.dialog.say(b, "b2")
		order := e.drainAll(workQueue)
		e.equal("a", only(order, "a0", "a1", "EndDialog"), "[a0 a1 EndDialog]")
		e.equal("b", only(order, "b0", "b1", "b2"), "[b0 b1 b2]")
	}},
	{"a target that is off holds up no other", func(e *env) {
		e.apply(broker.Definitions{Services: []broker.Service{{Name: "//t/Sink", Queue: sinkQueue, Contracts: []string{broker.ContractDefault}}}})
		e.status(workQueue, broker.QueueOff)
		e.dialog.say(e.dialog.begin(), "waits")
		e.keep()
		e.dialog.say(e.dialog.beginWith("//t/Sink", ""), "through")
		e.equal("other target", e.drainAll(sinkQueue), "[through]")
	}},
	{"turning the target ON tries at once", func(e *env) {
		e.status(workQueue, broker.QueueOff)
		e.dialog.say(e.dialog.begin(), "m")
		e.keepFor(2 * time.Minute) // the pause is 64 s by now
		e.status(workQueue, broker.QueueActive)
		e.keep()
		e.equal("received", e.drainAll(workQueue), "[m]")
	}},
	{"the pauses start over after a success (TX-2)", func(e *env) {
		c := e.dialog.begin()
		for range 2 {
			e.status(workQueue, broker.QueueOff)
			e.dialog.say(c, "m")
			e.equal("first pause", pauses(e, 1), []time.Duration{4 * time.Second})
			e.status(workQueue, broker.QueueActive)
			e.transmitAll(homeQueue)
		}
	}},
	{"END WITH ERROR drops what waits for an unknown service (EC-8)", func(e *env) {
		c := e.dialog.beginWith("//t/Late", "")
		e.dialog.say(c, "m0", "m1")
		e.dialog.end(c, 12)
		e.keep()
		e.apply(broker.Definitions{Services: []broker.Service{{Name: "//t/Late", Queue: workQueue, Contracts: []string{broker.ContractDefault}}}})
		e.transmitAll(homeQueue)
		e.equal("received", e.drainAll(workQueue), "[]") // the target never knew of the conversation, so nothing is delivered
		e.snapshot(homeQueue)
	}},
	{"what a handler sends to a queue that is off waits", func(e *env) {
		e.status(sinkQueue, broker.QueueOff)
		e.send(plainQueue, "p")
		w := e.open(plainQueue, 1)
		w.commit(w.one("p"), sendTo(sinkQueue, "x0"), sendTo(sinkQueue, "x1"))
		e.equal("why", e.queue(plainQueue).Transmit[0].Status, "the queue sink is off")
		e.status(sinkQueue, broker.QueueActive)
		e.transmitAll(plainQueue)
		e.equal("received", e.drainAll(sinkQueue), "[x0 x1]")
	}},
	{"END drops messages for its side that still wait (EC-4)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m0")
		h := e.dialog.target("m0")
		e.status(homeQueue, broker.QueueOff)
		e.dialog.say(h, "r0", "r1")
		e.dialog.end(c, 0)
		e.status(homeQueue, broker.QueueActive)
		e.transmitAll(workQueue)
		e.equal("received by the ended side", e.drainAll(homeQueue), "[]")
		e.equal("the other side", []any{e.drainAll(workQueue), e.dialog.endpoint(h).State}, "[[m0 EndDialog] DI]")
	}},
}

// pauses runs maintenance until homeQueue's only transmission was tried n times, and returns the pause after each.
func pauses(e *env, n int) []time.Duration {
	e.t.Helper()
	var got []time.Duration
	for range n {
		e.keep()
		next := e.queue(homeQueue).Transmit[0].NextTry
		wait := next.Sub(e.snapshot(homeQueue).Now)
		got = append(got, wait)
		e.advance(wait - time.Millisecond)
		e.equal("tried before its time", e.queue(homeQueue).Transmit[0].NextTry, next)
		e.h.Advance(time.Millisecond)
	}
	return got
}

func transmitPauses(e *env) {
	c := e.dialog.begin()
	e.status(workQueue, broker.QueueOff)
	e.dialog.say(c, "m")
	info := e.queue(homeQueue).Transmit
	e.equal("targets", len(info), 1)
	e.equal("what waits", []any{info[0].Target, info[0].Waiting, info[0].Status}, []any{workSvc, 1, "the queue work is off"})
	e.equal("pauses", pauses(e, 7), "[4s 8s 16s 32s 1m4s 1m4s 1m4s]")
	e.equal("why", e.queue(homeQueue).Transmit[0].Status, "the queue work is off")
	e.status(workQueue, broker.QueueActive)
	e.keep()
	e.equal("received", e.drainAll(workQueue), "[m]")
	e.equal("nothing waits", len(e.queue(homeQueue).Transmit), 0)
}

func unknownService(e *env) {
	c := e.dialog.beginWith("//t/Late", "")
	e.dialog.say(c, "m0", "m1")
	side := e.dialog.endpoint(c)
	e.equal("sent", []any{side.State, side.InTransmission, side.NextSend}, "[CO 2 2]")
	e.keepFor(10 * time.Second)
	info := e.queue(homeQueue).Transmit
	e.equal("why", []any{info[0].Target, info[0].Waiting, info[0].Status}, "[//t/Late 2 no queue serves //t/Late]")
	e.equal("initiator hears", e.drainAll(homeQueue), "[]")
	e.apply(broker.Definitions{Services: []broker.Service{{Name: "//t/Late", Queue: workQueue, Contracts: []string{broker.ContractDefault}}}})
	e.keep() // the new service makes the transmission due at once
	e.equal("received", e.drainAll(workQueue), "[m0 m1]")
	e.equal("in transmission", e.dialog.endpoint(c).InTransmission, 0)
}

// only returns the elements of list that are in named.
func only(list []string, named ...string) []string {
	var out []string
	for _, v := range list {
		for _, n := range named {
			if v == n {
				out = append(out, v)
			}
		}
	}
	return out
}
