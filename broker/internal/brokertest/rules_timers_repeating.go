package brokertest

import (
	"time"
)

// repeatingTimerRules are about timers that a cron expression arms again and again.
var repeatingTimerRules = []test{
	{"a repeating timer fires until it is cancelled", cronRepeats},
	{"a repeating timer survives the death of the host that arms it again", cronSurvives},
	{"a repeating timer ends with the lifetime of its dialog", cronLifetime},
	{"a repeating timer makes up for nothing", func(e *env) {
		c := e.dialog.begin()
		e.dialog.cron(c, "*/10 * * * * *", "")
		e.advance(95 * time.Second)
		e.equal("nine were missed", e.drainAll(homeQueue), "[Timer]")
		e.equal("next", e.dialog.endpoint(c).TimerDue.Second(), 40)
	}},
}

func cronRepeats(e *env) {
	c := e.dialog.begin()
	e.dialog.cron(c, "*/10 * * * * *", "Europe/Berlin")
	side := e.dialog.endpoint(c)
	e.equal("armed", []any{side.TimerCron, side.TimerDue.Second()}, "[*/10 * * * * * 10]")
	for range 3 {
		e.advance(9999 * time.Millisecond)
		e.equal("early", e.drainAll(homeQueue), "[]")
		e.advance(time.Millisecond)
		e.equal("in time", e.drainAll(homeQueue), "[Timer]")
	}
	e.dialog.timer(c, 0)
	side = e.dialog.endpoint(c)
	e.equal("cancelled", []any{side.TimerCron, side.TimerDue.IsZero()}, "[ true]")
	e.advance(time.Minute)
	e.equal("after it was cancelled", e.drainAll(homeQueue), "[]")
	e.dialog.cron(c, "*/10 * * * * *", "")
	e.dialog.timer(c, 3*time.Second) // a plain timer replaces it
	e.advance(3 * time.Second)
	e.equal("replaced", e.drainAll(homeQueue), "[Timer]")
	e.advance(time.Minute)
	e.equal("once", e.drainAll(homeQueue), "[]")
}

// cronSurvives lets a host die at every call of the pass in which a repeating timer fires.
func cronSurvives(e *env) {
	faultyCalls(e, func(k int, keep func()) {
		c := e.dialog.begin()
		e.dialog.cron(c, "*/20 * * * * *", "")
		e.h.Advance(20 * time.Second)
		e.h.LoseCall(k, 1000)
		keep()
		for range 3 { // the other host goes on: 4 more firings in this minute and 20 s
			e.h.Advance(5 * time.Second)
			e.peerKeep()
		}
		got := len(e.drainAll(homeQueue))
		for range 2 {
			e.h.Advance(20 * time.Second)
			e.peerKeep()
			got += len(e.drainAll(homeQueue))
		}
		e.equal("firings in a minute, the host died at call", []int{got, k}, []int{3, k})
		e.dialog.end(c, 0)
		e.h.Advance(5 * time.Second) // back to a whole minute, and past every lease
	})
}

func cronLifetime(e *env) {
	c := e.dialog.beginFor(25 * time.Second)
	e.dialog.cron(c, "*/10 * * * * *", "")
	var got []string
	for range 7 {
		e.advance(10 * time.Second)
		got = append(got, e.drainAll(homeQueue)...)
	}
	e.equal("received", got, "[Timer Timer Error]")
	e.equal("armed", len(e.snapshot(homeQueue).Timers), 0)
	e.equal("spec", e.dialog.endpoint(c).TimerCron, "")
}
