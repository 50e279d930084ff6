package brokertest

import (
	"fmt"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// scheduleRules are about schedules.
var scheduleRules = []test{
	{"each run of a schedule comes once, though one becomes a dead letter and a host is killed", severalHosts},
	{"a run of a schedule that failed comes again, and the next is on time", func(e *env) {
		e.schedule.apply("* * * * * *")
		w := e.open(workQueue, 1)
		for i := range 4 {
			e.advance(time.Second)
			u := w.receive().Units[0]
			e.equal("run", u.Messages[0].MessageID, e.schedule.planned(time.Duration(i+1)*time.Second))
			if i == 0 {
				st := failure(u)
				st.FailReason, st.FailText = model.ReasonTrap, "panic"
				w.want(model.RolledBack, st)
				u = w.receive().Units[0]
			}
			w.commit(u)
			w.none()
		}
	}},
	{"each run of a schedule is one message, named after its instant", scheduleRuns},
	{"a schedule that several hosts find due runs once", scheduleOnce},
	{"a schedule survives the death of the host that arms it again", scheduleSurvives},
	{"an overdue schedule runs once", func(e *env) {
		e.schedule.apply("*/15 * * * * *")
		e.h.Advance(100 * time.Second)
		e.peerKeep()
		got := e.schedule.runs()
		e.equal("runs", len(got), 1)
		e.equal("planned", got[0], e.schedule.planned(15*time.Second))
		e.h.Advance(5 * time.Second)
		e.peerKeep()
		e.equal("the next, on time", e.schedule.runs(), []string{e.schedule.planned(105 * time.Second)})
	}},
	{"a schedule whose queue is off runs once when it is on", func(e *env) {
		e.schedule.apply("*/15 * * * * *")
		e.status(workQueue, broker.QueueOff)
		e.keepFor(40 * time.Second)
		e.status(workQueue, broker.QueueActive)
		e.keep()
		e.equal("runs", e.schedule.runs(), []string{e.schedule.planned(15 * time.Second)})
		e.advance(5 * time.Second)
		e.equal("the next, on time", e.schedule.runs(), []string{e.schedule.planned(45 * time.Second)})
	}},
	{"a schedule that is applied again neither skips nor doubles a run", func(e *env) {
		for range 5 {
			e.schedule.apply("*/15 * * * * *")
			e.advance(6 * time.Second)
		}
		e.equal("runs", e.schedule.runs(), []string{e.schedule.planned(15 * time.Second), e.schedule.planned(30 * time.Second)})
	}},
	{"a handler that ends its dialog gets the next run all the same", func(e *env) {
		e.schedule.apply("*/15 * * * * *")
		var handles []string
		for range 3 {
			e.advance(15 * time.Second)
			w := e.open(workQueue, 1)
			u := w.receive().Units[0]
			h := u.Messages[0].Conversation
			handles = append(handles, h)
			w.commit(u, model.Effect{Kind: model.EffectSend, Conversation: h, Message: message("to nobody")},
				model.Effect{Kind: model.EffectEnd, Conversation: h})
			w.close()
		}
		e.equal("dialogs", handles[0] != handles[1] && handles[1] != handles[2] && handles[0] != handles[2], true)
		e.equal("left", e.queue(workQueue).Counts.Transmission, 0)
		e.snapshot(workQueue)
	}},
	{"a schedule that makes no sense is refused", func(e *env) {
		for _, spec := range []string{"", "nonsense", "0 0 31 2 *", "@every 1ms"} {
			_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Schedules: []broker.Schedule{{Name: "tick", Cron: spec, To: workSvc}}}, false)
			e.wantErr("schedule "+spec, err, broker.ErrInvalid)
		}
	}},
}

func severalHosts(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.MaxDelivery = 1 })
	e.schedule.apply("*/15 * * * * *")
	e.h.Advance(500 * time.Millisecond)
	hosts := []Broker{e.h.Broker, e.h.Peer, e.h.Peer}
	minute := func() {
		for range 60 {
			e.h.Advance(time.Second)
			var wg sync.WaitGroup
			for _, h := range hosts {
				wg.Go(func() {
					if _, err := h.Maintain(e.ctx); err != nil {
						e.t.Errorf("keep: %v", err)
					}
				})
			}
			wg.Wait()
		}
	}
	minute()
	w := e.open(workQueue, 1)
	var got []string
	for i := range 4 {
		u := w.receive().Units[0]
		got = append(got, u.Messages[0].MessageID)
		if i == 1 { // the second run is dead-lettered
			w.want(model.DeadLettered, failure(u))
			continue
		}
		w.commit(u)
	}
	w.none()
	w.close()
	hosts = hosts[1:] // one host is killed
	minute()
	got = append(got, e.schedule.runs()...)
	var want []string
	for i := range 8 {
		want = append(want, e.schedule.planned(time.Duration(i+1)*15*time.Second))
	}
	e.equal("runs of two minutes", got, want)
	e.equal("dead letters", len(e.dead(workQueue)), 1)
}

func scheduleRuns(e *env) {
	e.schedule.apply("*/15 * * * * *")
	e.advance(14999 * time.Millisecond)
	e.equal("early", e.schedule.runs(), "[]")
	e.advance(time.Millisecond)
	w := e.open(workQueue, 1)
	u := w.receive().Units[0]
	m := u.Messages[0]
	e.equal("run", []any{m.MessageID, m.Kind, m.Type, m.Service, m.FarService}, []any{
		e.schedule.planned(15 * time.Second), broker.KindApp, broker.TypeDefault, workSvc, "parley/schedule/tick",
	})
	e.equal("properties", []string{m.Properties["parley.schedule"], "tick@" + m.Properties["parley.planned"]}, []string{"tick", m.MessageID})
	w.commit(u)
	w.close()
	e.advance(15 * time.Second)
	e.equal("next", e.schedule.runs(), []string{e.schedule.planned(30 * time.Second)})
}

func scheduleOnce(e *env) {
	e.schedule.apply("*/15 * * * * *")
	var want []string
	for i := range 4 {
		e.h.Advance(15 * time.Second)
		var wg sync.WaitGroup
		for range 3 {
			for _, host := range []Broker{e.h.Broker, e.h.Peer} {
				wg.Go(func() {
					if _, err := host.Maintain(e.ctx); err != nil {
						e.t.Errorf("keep: %v", err)
					}
				})
			}
		}
		wg.Wait()
		want = append(want, e.schedule.planned(time.Duration(i+1)*15*time.Second))
	}
	e.equal("runs", e.schedule.runs(), want)
}

func scheduleSurvives(e *env) {
	e.schedule.apply("*/20 * * * * *")
	at := 20 * time.Second
	faultyCalls(e, func(k int, keep func()) {
		e.h.Advance(20 * time.Second)
		e.h.LoseCall(k, 1000)
		keep()
		want := []string{e.schedule.planned(at)}
		for range 8 { // the other host goes on
			e.h.Advance(5 * time.Second)
			e.peerKeep()
		}
		for range 2 {
			at += 20 * time.Second
			want = append(want, e.schedule.planned(at))
		}
		at += 20 * time.Second
		e.equal(fmt.Sprint("runs; the host died at call ", k), e.schedule.runs(), want)
	})
}
