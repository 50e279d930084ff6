package brokertest

import (
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// timerRules are about conversation timers (TM).
var timerRules = []test{
	{"a timer that is armed again, ended, overtaken, missed and refused (TM-2)", timerLife},
	{"a timer that came back is joined by no second (SM-11)", timerCameBack},
	{"no timer beyond the lifetime (TM-6)", func(e *env) {
		c := e.dialog.beginFor(time.Minute)
		err := e.h.Broker.Timer(e.ctx, c, time.Minute+time.Millisecond, "", "", 0)
		e.wantErr("timer beyond the lifetime", err, broker.ErrTimerBeyondLifetime)
		e.dialog.timer(c, time.Minute)
		e.dialog.say(c, "m")
		err = e.h.Broker.Timer(e.ctx, e.dialog.target("m"), 61*time.Second, "", "", 0)
		e.wantErr("timer of the target", err, broker.ErrTimerBeyondLifetime)
		e.advance(30 * time.Second)
		err = e.h.Broker.Timer(e.ctx, c, 31*time.Second, "", "", 0)
		e.wantErr("timer beyond what is left", err, broker.ErrTimerBeyondLifetime)
	}},
	{"a timer fires once, on its own side (TM-3)", firesOnce},
	{"arming a timer again replaces its time (TM-2)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.timer(c, time.Second)
		e.advance(500 * time.Millisecond)
		e.dialog.timer(c, 5*time.Second)
		e.advance(4999 * time.Millisecond)
		e.equal("early", e.drainAll(homeQueue), "[]")
		e.advance(time.Millisecond)
		e.equal("in time", e.drainAll(homeQueue), "[Timer]")
		e.advance(time.Minute)
		e.equal("afterwards", e.drainAll(homeQueue), "[]")
	}},
	{"each side has a timer of its own (TM-1)", bothSides},
	{"an overdue timer fires once, at once (TM-8)", overdueTimer},
	{"a failed unit leaves the timer as it was (TM-5)", timerRolledBack},
	{"END takes the timer with it (TM-11)", endedTimer},
	{"each of several ENDs in one commit takes its timer (TM-11)", endedTimers},
	{"a time of 0 cancels the timer (TM-9)", cancelTimer},
	{"a cancel withdraws a firing that came during its attempt, and setting the timer does not (TM-9)", timerFiresDuringAttempt},
	{"a cancel withdraws a firing that waits for its retry (TM-9)", failedFiringIsWithdrawn},
	{"a timer never fires early (TM-10)", neverEarly},
	{"a timer is armed before anything was sent (TM-7)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.timer(c, time.Second)
		e.advance(time.Second)
		e.equal("received", e.drainAll(homeQueue), "[Timer]")
		e.equal("state", e.dialog.endpoint(c).State, broker.StateStartedOutbound)
	}},
	{"two hosts fire a timer once (TM-3)", twoHostsFireOnce},
	{"states that allow a timer (TM-7)", timerStates},
	{"END of the far side does not cancel the timer (TM-11)", func(e *env) {
		for _, code := range []int{0, 12} {
			c, h := e.dialog.timerScene() // armed at the target, for a second
			e.dialog.end(c, code)
			e.advance(time.Second)
			e.equal("own timer", e.drainAll(workQueue), map[int]string{0: "[Timer EndDialog]", 12: "[Timer Error]"}[code])
			e.dialog.timer(h, time.Second)
			e.advance(time.Second)
			e.equal("armed afterwards", e.drainAll(workQueue), "[Timer]")
			e.dialog.end(h, 0)
		}
	}},
	{"a timer that is due while the queue is off fires when it is on (TM-12)", func(e *env) {
		e.dialog.timerScene()
		e.status(workQueue, broker.QueueOff)
		e.advance(time.Minute)
		e.equal("waiting while off", e.peek(workQueue), "[]")
		e.status(workQueue, broker.QueueActive)
		e.keep()
		e.equal("once it is on", e.drainAll(workQueue), "[Timer]")
	}},
	{"two timers that nobody has received are one (SM-11)", func(e *env) {
		c := e.dialog.begin()
		for range 2 {
			e.dialog.timer(c, time.Second)
			e.advance(time.Second)
		}
		e.equal("received", e.drainAll(homeQueue), "[Timer]")
		e.dialog.timer(c, time.Second)
		e.advance(time.Second)
		e.equal("one more after it was received", e.drainAll(homeQueue), "[Timer]")
	}},
	{"bad times are refused and change nothing", badTimers},
}

func timerLife(e *env) {
	c := e.dialog.begin()
	e.dialog.timer(c, time.Minute) // case a: setting the timer again replaces it
	e.advance(5 * time.Second)
	e.dialog.timer(c, 10*time.Second)
	e.advance(9999 * time.Millisecond)
	e.equal("a: early", e.drainAll(homeQueue), "[]")
	e.advance(time.Millisecond)
	e.equal("a: at 15 s", e.drainAll(homeQueue), "[Timer]")
	e.advance(2 * time.Minute)
	e.equal("a: at 60 s", e.drainAll(homeQueue), "[]")

	d := e.dialog.begin() // case b: END cancels the timer
	e.dialog.timer(d, time.Second)
	e.advance(500 * time.Millisecond)
	e.dialog.end(d, 0)
	e.advance(time.Minute)
	e.equal("b", e.drainAll(homeQueue), "[]")

	i, h := e.dialog.timerScene() // case c: the timer is received first, then the Error, then the rest
	e.dialog.say(i, "app")
	e.dialog.end(i, 12)
	e.advance(time.Second)
	w := e.open(workQueue, 1)
	w.commit(w.one("Timer"))
	w.commit(w.one("Error"))
	_, err := e.h.Broker.SendOn(e.ctx, h, message("x"))
	e.wantErr("c: send after the Error", err, broker.ErrConversationEnded)
	w.commit(w.one("app"))
	w.close()

	e.dialog.timer(c, 5*time.Second) // case d: an overdue timer fires once
	e.advance(3 * time.Second)
	e.h.Advance(27 * time.Second) // all hosts are down
	for range 3 {
		e.keep()
		e.peerKeep()
	}
	e.equal("d", e.drainAll(homeQueue), "[Timer]")

	for _, after := range []time.Duration{-time.Second, 2147483648 * time.Second} { // case e: durations out of range are rejected
		e.wantErr("e", e.h.Broker.Timer(e.ctx, c, after, "", "", 0), broker.ErrTimerValue)
	}
	e.dialog.timer(c, 0) // cancels
}

func timerCameBack(e *env) {
	e.send(workQueue, "p")
	v := e.open(workQueue, 1)
	p := v.one("p")
	c, h := e.dialog.timerScene()
	e.h.Advance(2 * time.Second)
	e.keep()
	w := e.open(workQueue, 1)
	w.fail(w.one("Timer"))
	v.commit(p, arm(h, time.Second))
	e.dialog.say(c, "m")
	e.advance(2 * time.Second)
	e.equal("two that nobody has received are one (SM-11)", w.drain(), "[Timer m]")
}

func firesOnce(e *env) {
	_, h := e.dialog.timerScene()
	e.advance(time.Second)
	w := e.open(workQueue, 1)
	u := w.one("Timer")
	m := u.Messages[0]
	e.equal("message", []any{m.Type, len(m.Body), m.Conversation, m.Validation}, []any{broker.TypeDialogTimer, 0, h, "E"})
	w.commit(u)
	w.close()
	e.equal("due", e.dialog.endpoint(h).TimerDue.IsZero(), true)
	for range 3 {
		e.advance(time.Minute)
		e.equal("again", e.drainAll(workQueue), "[]")
	}
	e.equal("far side", e.drainAll(homeQueue), "[]")
}

func bothSides(e *env) {
	c, h := e.dialog.timerScene()
	e.dialog.timer(c, 2*time.Second)
	e.advance(time.Second)
	e.equal("target", e.drainAll(workQueue), "[Timer]")
	e.equal("initiator", e.drainAll(homeQueue), "[]")
	e.advance(time.Second)
	e.equal("initiator", e.drainAll(homeQueue), "[Timer]")
	e.dialog.timer(c, time.Second)
	e.dialog.timer(h, time.Second)
	e.dialog.timer(c, 0)
	e.advance(time.Second)
	e.equal("target, though the initiator cancelled its own", e.drainAll(workQueue), "[Timer]")
	e.equal("initiator", e.drainAll(homeQueue), "[]")
}

// overdueTimer lets the only client that knows of the timer fall silent: another host finds it.
func overdueTimer(e *env) {
	c := e.dialog.begin()
	e.dialog.timer(c, 5*time.Second)
	e.h.Advance(30 * time.Second)
	for range 2 {
		if _, err := e.h.Peer.Maintain(e.ctx); err != nil {
			e.t.Fatal(err)
		}
	}
	e.equal("received", e.drainAll(homeQueue), "[Timer]")
	e.advance(time.Minute)
	e.equal("again", e.drainAll(homeQueue), "[]")
}

// timerRolledBack checks that arming or cancelling a timer is undone by each kind of failure: an effect rejected at commit, or the
// handler's own rollback.
func timerRolledBack(e *env) {
	c, h := e.dialog.timerScene()
	due := e.dialog.endpoint(h).TimerDue
	for _, eff := range []model.Effect{
		arm(h, time.Hour),
		{Kind: model.EffectCancelTimer, Conversation: h},
		{Kind: model.EffectTimer, Conversation: h, Cron: "* * * * * *"},
	} {
		e.dialog.say(c, "m")
		w := e.open(workQueue, 1)
		unmoved := func() {
			e.t.Helper()
			side := e.dialog.endpoint(h)
			e.equal("timer", []any{side.TimerDue, side.TimerCron}, []any{due, ""})
		}
		r := w.settle(commit(w.one("m"), eff, model.Effect{Kind: model.EffectEnd, Conversation: c}))
		e.equal("consequence", r.Consequence, model.Refused)
		unmoved()
		for want, st := range map[model.Consequence]model.Settlement{model.RolledBack: failure(nil), model.Released: release(nil)} {
			st.Unit, st.Effects = w.one("m"), []model.Effect{eff}
			w.want(want, st)
			unmoved()
		}
		w.commit(w.one("m"))
		w.close()
	}
	e.advance(time.Second)
	e.equal("fires as before", e.drainAll(workQueue), "[Timer]")
}

func endedTimer(e *env) {
	_, h := e.dialog.timerScene()
	e.dialog.end(h, 0)
	_, g := e.dialog.timerScene()
	e.advance(time.Second)
	e.dialog.end(g, 0) // its DialogTimer waits already
	e.advance(time.Minute)
	e.equal("received", e.drainAll(workQueue), "[]")
	e.equal("far side", e.drainAll(homeQueue), "[EndDialog EndDialog]")
	c := e.dialog.begin()
	e.dialog.cron(c, "* * * * * *", "")
	e.dialog.end(c, 0)
	e.advance(time.Minute)
	e.equal("received", e.drainAll(homeQueue), "[]")
	e.equal("armed", len(e.snapshot(workQueue).Timers)+len(e.snapshot(homeQueue).Timers), 0)
}

func endedTimers(e *env) {
	var ends []model.Effect
	for i := range 3 {
		c := e.dialog.begin()
		if ends = append(ends, model.Effect{Kind: model.EffectEnd, Conversation: c}); i == 1 {
			e.dialog.cron(c, "@every 1h", "")
		} else {
			e.dialog.timer(c, time.Hour)
		}
	}
	e.send(homeQueue, "end them")
	w := e.open(homeQueue, 1)
	w.commit(w.one("end them"), ends...)
	e.equal("armed", len(e.snapshot(homeQueue).Timers), 0)
}

func cancelTimer(e *env) {
	c := e.dialog.begin()
	e.dialog.timer(c, 0) // nothing is armed: harmless
	e.dialog.timer(c, time.Second)
	e.dialog.timer(c, 0)
	e.dialog.timer(c, 0)
	e.equal("due", e.dialog.endpoint(c).TimerDue.IsZero(), true)
	e.advance(time.Minute)
	e.equal("received", e.drainAll(homeQueue), "[]")
	e.dialog.timer(c, time.Second)
	e.advance(time.Second)
	e.dialog.timer(c, 0)
	e.equal("a firing is withdrawn", e.drainAll(homeQueue), "[]")
	e.audit()
}

func timerFiresDuringAttempt(e *env) {
	c, h := e.dialog.timerScene()
	cancel := model.Effect{Kind: model.EffectCancelTimer, Conversation: h}
	for _, scene := range []struct {
		name             string
		effects          []model.Effect
		atOnce, anHourOn string
	}{
		{"cancelled", []model.Effect{cancel}, "[next]", "[]"},
		{"set again", []model.Effect{arm(h, time.Hour)}, "[Timer next]", "[Timer]"},
		{"cancelled and set", []model.Effect{cancel, arm(h, time.Hour)}, "[next]", "[Timer]"},
	} {
		e.dialog.timer(h, time.Second)
		e.dialog.say(c, "m")
		w := e.open(workQueue, 1)
		u := w.one("m")
		e.dialog.say(c, "next")
		e.h.Advance(time.Second)
		e.keep()
		w.commit(u, scene.effects...)
		e.equal(scene.name, w.drain(), scene.atOnce)
		w.close()
		e.audit()
		e.advance(time.Hour)
		e.equal(scene.name+", an hour later", e.drainAll(workQueue), scene.anHourOn)
	}
}

func failedFiringIsWithdrawn(e *env) {
	_, h := e.dialog.timerScene()
	e.advance(time.Second)
	w := e.open(workQueue, 1)
	w.want(model.RolledBack, pause(w.one("Timer"), time.Hour))
	w.close()
	e.dialog.timer(h, 0)
	e.audit()
	e.dialog.timer(h, time.Second)
	e.advance(time.Second)
	e.equal("the next firing does not wait for the backoff", e.drainAll(workQueue), "[Timer]")
	e.advance(time.Hour)
	e.equal("later", e.drainAll(workQueue), "[]")
}

func neverEarly(e *env) {
	for _, after := range []time.Duration{
		time.Nanosecond, time.Millisecond, 1500 * time.Microsecond, 999 * time.Millisecond, time.Second, 2500 * time.Millisecond, time.Hour,
	} {
		c := e.dialog.begin()
		e.dialog.timer(c, after)
		ms := (after + time.Millisecond - 1).Truncate(time.Millisecond)
		e.advance(ms - time.Millisecond)
		e.equal("early "+after.String(), e.drainAll(homeQueue), "[]")
		e.advance(time.Millisecond)
		e.equal("in time "+after.String(), e.drainAll(homeQueue), "[Timer]")
	}
}

func twoHostsFireOnce(e *env) {
	const n = 20
	for range n {
		e.dialog.timer(e.dialog.begin(), time.Second)
	}
	e.h.Advance(time.Second)
	var wg sync.WaitGroup
	for range 4 {
		for _, host := range []Broker{e.h.Broker, e.h.Peer} {
			wg.Go(func() {
				if _, err := host.Maintain(e.ctx); err != nil {
					e.t.Errorf("keep: %v", err)
				}
			})
		}
	}
	wg.Wait()
	e.equal("timers", len(e.drainAll(homeQueue)), n)
}

func timerStates(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	h := e.dialog.target("m0")
	e.dialog.end(c, 0)
	e.dialog.timer(h, time.Second) // allowed in the state DI: the far side has ended
	err := e.h.Broker.Timer(e.ctx, c, time.Second, "", "", 0)
	e.wantErr("timer in DO", err, broker.ErrTimerState)
	e.dialog.end(h, 0)
	err = e.h.Broker.Timer(e.ctx, h, time.Second, "", "", 0)
	e.wantErr("timer in CD", err, broker.ErrTimerState)
	d := e.dialog.begin()
	e.dialog.say(d, "n0")
	e.dialog.end(e.dialog.target("n0"), 12)
	e.dialog.timer(d, time.Second) // allowed in the state ER: an Error has arrived
	e.advance(time.Second)
	e.equal("received in ER", e.drainAll(homeQueue), "[Timer Error]")
	err = e.h.Broker.Timer(e.ctx, d[:len(d)-1]+flip(d[len(d)-1]), time.Second, "", "", 0)
	e.wantErr("timer on an unknown handle", err, broker.ErrUnknownConversation)
}

func badTimers(e *env) {
	c := e.dialog.begin()
	e.dialog.timer(c, time.Minute)
	due := e.dialog.endpoint(c).TimerDue
	for _, after := range []time.Duration{-1, -time.Second, model.MaxLifetime + 1} {
		err := e.h.Broker.Timer(e.ctx, c, after, "", "", 0)
		e.wantErr("timer of "+after.String(), err, broker.ErrTimerValue)
	}
	for _, spec := range []string{"nonsense", "0 0 30 2 *", "60 * * * *", "@every 10ms", "@every -1s"} {
		err := e.h.Broker.Timer(e.ctx, c, 0, spec, "", 0)
		e.wantErr("timer by "+spec, err, broker.ErrTimerValue)
	}
	e.wantErr("unknown zone", e.h.Broker.Timer(e.ctx, c, 0, "* * * * *", "Mars/Olympus", 0), broker.ErrTimerValue)
	e.equal("the timer before", e.dialog.endpoint(c).TimerDue, due)
}
