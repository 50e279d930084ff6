package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
)

// clockRules test the store's clock: recurring runs are computed from the planned time, and the clock may be changed.
var clockRules = []test{
	{"a daily run in the hour that is skipped in spring comes right after it", clockForward},
	{"an interval goes from the planned instant", func(e *env) {
		e.schedule.apply("@every 5s")
		var want []string
		for i := range 6 {
			e.advance(5300 * time.Millisecond) // each 5 s run is promoted 300 ms later than the one before
			want = append(want, e.schedule.planned(time.Duration(i+1)*5*time.Second))
		}
		e.equal("runs", e.schedule.runs(), want)
	}},
	{"every interval is exact", func(e *env) {
		for _, every := range []time.Duration{time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second} {
			began := e.snapshot(workQueue).Now
			e.schedule.apply("@every " + every.String())
			c := e.dialog.begin()
			e.dialog.cron(c, "@every "+every.String(), "")
			for i := 1; i <= 4; i++ {
				at := began.Add(time.Duration(i) * every)
				e.equal("the timer is armed for", e.dialog.endpoint(c).TimerDue.UnixMilli(), at.UnixMilli())
				e.advance(every - time.Millisecond)
				e.equal("early", []any{e.schedule.runs(), e.drainAll(homeQueue)}, "[[] []]")
				e.advance(time.Millisecond)
				e.equal("run", e.schedule.runs(), []string{e.schedule.plannedAt(at)})
				e.equal("timer", e.drainAll(homeQueue), "[Timer]")
				e.advance(300 * time.Millisecond) // maintenance is late
				e.h.Advance(-300 * time.Millisecond)
			}
			e.dialog.end(c, 0)
			e.keep()
		}
	}},
	{"what is overdue runs once and is planned from then", func(e *env) {
		e.schedule.apply("@every 5s")
		c := e.dialog.begin()
		e.dialog.cron(c, "@every 5s", "")
		e.advance(33 * time.Second) // a full outage, or a clock jump forward
		e.equal("runs", e.schedule.runs(), []string{e.schedule.planned(5 * time.Second)})
		e.equal("timers", e.drainAll(homeQueue), "[Timer]")
		e.advance(4999 * time.Millisecond)
		e.equal("early", []any{e.schedule.runs(), e.drainAll(homeQueue)}, "[[] []]")
		e.advance(time.Millisecond)
		e.equal("the next run", e.schedule.runs(), []string{e.schedule.planned(38 * time.Second)})
		e.equal("the next timer", e.drainAll(homeQueue), "[Timer]")
	}},
	{"an interval is planned again when the clock is set back", func(e *env) { clockSetBack(e, "@every 5s", 5*time.Second) }},
	{"a calendar is planned again when the clock is set back", func(e *env) { clockSetBack(e, "*/15 * * * * *", 15*time.Second) }},
	{"the clock is set back before the host that fired arms again", func(e *env) {
		faultyCalls(e, func(k int, keep func()) {
			e.schedule.apply("*/15 * * * * *")
			c := e.dialog.begin()
			e.dialog.cron(c, "*/15 * * * * *", "")
			e.h.Advance(15 * time.Second)
			e.h.LoseCall(k, 1000)
			keep()
			e.h.Advance(-2 * time.Hour)
			e.peerKeep()
			e.schedule.runs()
			e.drainAll(homeQueue)
			e.equal("armed", e.dialog.endpoint(c).TimerDue.Sub(e.snapshot(homeQueue).Now) <= 15*time.Second, true)
			e.h.Advance(15 * time.Second)
			e.peerKeep()
			e.equal("runs", len(e.schedule.runs()), 1)
			e.equal("timers", e.drainAll(homeQueue), "[Timer]")
			e.dialog.end(c, 0)
			e.h.Advance(45 * time.Second) // past every lease, and to a whole minute
			e.peerKeep()
			e.schedule.runs()
		})
	}},
}

// clockForward runs a daily schedule over the night whose hour from two to three does not exist.
func clockForward(e *env) {
	e.apply(broker.Definitions{Schedules: []broker.Schedule{{Name: "tick", Cron: "30 2 * * *", Zone: "America/New_York", To: workSvc}}})
	for range 9 * 24 {
		e.h.Advance(time.Hour)
		e.peerKeep()
	}
	var want []string
	for day := 2; day <= 10; day++ {
		at := time.Date(2026, 3, day, 7, 30, 0, 0, time.UTC)
		switch {
		case day == 8:
			at = time.Date(2026, 3, day, 7, 0, 0, 0, time.UTC) // the first instant after the gap
		case day > 8:
			at = time.Date(2026, 3, day, 6, 30, 0, 0, time.UTC)
		}
		want = append(want, fmt.Sprintf("tick@%d", at.UnixMilli()))
	}
	e.equal("runs", e.schedule.runs(), want)
}

// clockSetBack sets the clock back between two runs, in steps small and large: the next run is the next valid one, once, and then the
// schedule continues as usual. A run time may then fire twice, under one message id.
func clockSetBack(e *env, spec string, every time.Duration) {
	e.schedule.apply(spec)
	c := e.dialog.begin()
	e.dialog.cron(c, spec, "")
	for _, back := range []time.Duration{3 * time.Second, 90 * time.Second, 300 * time.Second, 2 * time.Hour} {
		e.advance(every)
		e.equal("runs before", len(e.schedule.runs()), 1)
		e.equal("timers before", e.drainAll(homeQueue), "[Timer]")
		e.h.Advance(-back)
		e.keep()
		now := e.snapshot(workQueue).Now
		due := e.dialog.endpoint(c).TimerDue
		e.equal("the next valid instant", due.After(now) && due.Sub(now) <= every, true)
		e.advance(due.Sub(now) - time.Millisecond)
		e.equal("early", []any{e.schedule.runs(), e.drainAll(homeQueue)}, "[[] []]")
		e.advance(time.Millisecond)
		e.equal("run", e.schedule.runs(), []string{e.schedule.plannedAt(due)})
		e.equal("timer", e.drainAll(homeQueue), "[Timer]")
		e.h.Advance(time.Minute - due.Sub(due.Truncate(time.Minute))) // to a whole minute
		e.keep()
		e.schedule.runs()
		e.drainAll(homeQueue)
	}
}
