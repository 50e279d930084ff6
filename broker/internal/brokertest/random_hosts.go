package brokertest

import (
	"errors"
	"fmt"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

// hosts has the steps of hosts with readers: they make turns, stall, crash and come back.
type hosts struct{ *driver }

// open opens a reader.
func (d hosts) open() { d.openOn(d.queue("queue")) }

func (d hosts) openOn(q *modelQueue) {
	slots := 1 + d.number("slots", 3)
	b := d.h.Broker
	r, err := b.OpenReader(d.ctx, q.Name, model.ReaderOptions{Slots: slots, Limit: 1000})
	if !q.status.CanReceive() {
		if !errors.Is(err, broker.ErrQueueDisabled) {
			d.fail("open a reader on %s, which is off: %v", q.Name, err)
		}
		return
	}
	d.note("open %d slots on %s", slots, q.Name)
	if err != nil || r == nil || r.Slots() != slots {
		d.fail("open a reader on %s: %v, %v", q.Name, r, err)
	}
	d.note("  it is %s", r.Name())
	q.register(r)
}

// kill ends a host: its reader is never heard of again.
func (d hosts) kill() {
	r := pick(d, "reader", d.awake())
	d.note("kill %s", r.r.Name())
	r.asleep = true
	r.closed = true // so that no later step wakes it
}

// crashWithPrefetch kills a host that has prefetched, and gives its messages to another. Single random steps seldom get that far.
func (d hosts) crashWithPrefetch() {
	q := d.m.queues[plainQueue]
	prefetch := func() {
		d.openOn(q)
		d.played(q.readers[len(q.readers)-1], model.TurnRequest{Top: 1, Free: []int{0, 0}, Empty: 1}, 0)
	}
	send := func() { d.clients.sendTo(q) }
	for _, step := range []func(){send, send, prefetch, d.kill, d.clock.expire, d.clock.keep, prefetch} {
		d.touch(allQueues...)
		step()
		d.compare()
		if !q.status.CanReceive() { // the crash has reached the poison limit
			return
		}
	}
}

// stall stops a host for a while.
func (d hosts) stall() {
	r := pick(d, "reader", d.awake())
	d.note("stall %s", r.r.Name())
	r.asleep = true
}

// wake lets a stalled host go on. Its lease may have expired.
func (d hosts) wake() {
	r := pick(d, "reader", d.stalled())
	d.note("wake %s", r.r.Name())
	r.asleep = false
}

// lost checks that a call of an expired reader was rejected, and retires that reader.
func (d hosts) lost(r *modelReader, err error) {
	d.m.seen["call of an expired reader"]++
	if !errors.Is(err, broker.ErrLockLost) {
		d.fail("a call of %s, whose lease has ended: %v", r.r.Name(), err)
	}
	r.asleep, r.closed = true, true
}

// closeReader closes a reader: everything it holds goes back uncounted.
func (d hosts) closeReader() {
	r := pick(d, "reader", d.awake())
	d.note("close %s", r.r.Name())
	d.touch(r.queue.Name)
	err := r.r.Close(d.ctx)
	if d.expired(r) {
		if err != nil {
			d.lost(r, err)
		}
		r.asleep, r.closed = true, true
		return
	}
	if err != nil {
		d.fail("close %s: %v", r.r.Name(), err)
	}
	r.release()
}

// deliver executes an intercepted call late.
func (d hosts) deliver() {
	for _, deliver := range d.late {
		happened := deliver()
		if happened {
			d.m.seen["late call"]++
		}
		d.note("a late call arrives: %v", happened)
	}
	d.late = nil
}

// lossy injects connection faults into the next calls and returns how many.
func (d hosts) lossy() int {
	n := 1 + d.number("lost", 3)
	what := pick(d, "what is lost", []string{"reply", "call", "late"})
	d.note("lose %d: %s", n, what)
	switch what {
	case "reply":
		d.h.LoseReply(0, n)
	case "call":
		d.h.LoseCall(0, n)
	case "late":
		d.late = append(d.late, d.h.HoldCall(0))
	}
	return n
}

// turn makes one turn of a random reader: it settles some running units, and some slots ask for more.
func (d hosts) turn(lost int) {
	awake := d.awake()
	r := pick(d, "reader", awake)
	req := model.TurnRequest{Top: pick(d, "top", []int{1, 2, 8})}
	left := make([]int, len(r.slots))
	for i, slot := range r.slots {
		n := d.number("ended", len(slot)+1)
		left[i] = len(slot) - n
		for _, u := range slot[:n] {
			req.Settle = append(req.Settle, d.handlers.settlement(u))
		}
	}
	for i, n := range left {
		if n == 0 && d.chance("ask", 80) {
			req.Free = append(req.Free, i)
			req.Empty++
		}
	}
	for i := range left {
		if d.chance("ask for more", 25) {
			req.Free = append(req.Free, i)
		}
	}
	d.played(r, req, lost)
}

// played makes the turn and plays it in the model.
func (d hosts) played(r *modelReader, req model.TurnRequest, lost int) {
	gone := d.expired(r)
	rep, err := r.r.Turn(d.ctx, req)
	d.h.Calm()
	d.tell(r, req, rep, err)
	if gone {
		d.lost(r, err)
		return
	}
	if lost > 0 && len(req.Settle) > 0 {
		d.m.seen["settlement over a broken line"]++
	}
	if err != nil {
		d.fail("turn of %s: %v", r.r.Name(), err)
	}
	if len(rep.Results) != len(req.Settle) {
		d.fail("%d results of %d settlements", len(rep.Results), len(req.Settle))
	}
	for _, st := range req.Settle {
		if len(st.Effects) > 0 || r.queue.OnDeadLetter == "end" { // which notifies the far side
			d.touch(allQueues...)
		}
	}
	d.touch(r.queue.Name)
	d.settled(r, req.Settle, rep.Results, lost)
	if err := r.handOut(req, rep.Units); err != nil {
		d.fail("turn of %s: %v", r.r.Name(), err)
	}
	off := !r.queue.status.CanReceive()
	if rep.Off != off && lost == 0 {
		d.fail("turn of %s says off: %v, want %v", r.r.Name(), rep.Off, off)
	}
	if off || rep.Again || rep.Alone || rep.Gathered > 0 || len(rep.Units) >= usable(r, req.Free, rep.Units) {
		return
	}
	if msg := r.queue.starving(); msg != nil {
		d.fail("turn of %s gave %v for %d free slots, but %v could be delivered; stored: %s", r.r.Name(), names(rep.Units), len(req.Free),
			msg, d.stored(r.queue.Name))
	}
}

// settled applies the settlements to the model and compares the consequences. After a connection fault the reader may be
// unsure of a failure's kind, but never of whether it failed.
func (d hosts) settled(r *modelReader, settle []model.Settlement, results []model.SettleResult, lost int) {
	r.queue.hold()
	for i, res := range results {
		retries := slices.DeleteFunc(slices.Clone(settle[i].Effects), func(e model.Effect) bool { return e.Kind != model.EffectRetry })
		if res.Consequence == model.Committed && len(retries) < len(settle[i].Unit.Messages) || res.Consequence == model.Deferred {
			r.queue.rolled = 0 // commits are settled first, and a defer counts as one
		}
	}
	for _, i := range settleOrder(settle) {
		st, got := settle[i], results[i]
		want := d.unit(r, st.Unit).settle(st)
		vague := lost > 0 && want != model.Committed && want != model.Refused
		if got.Consequence != want && !vague || (got.Err != nil) != (want == model.Refused) && !vague {
			d.fail("settling %v led to %d (%v), want %d", unitNames(st.Unit), got.Consequence, got.Err, want)
		}
	}
	d.m.committed()
}

// usable counts the offers in free that could be used: an uncertain unit has its slot for itself.
func usable(r *modelReader, free []int, units []*model.Unit) int {
	n := 0
	for i, s := range free {
		alone := len(r.slots[s]) > 0 && r.slots[s][0].uncertain()
		if !alone || slices.Index(free, s) == i && slices.ContainsFunc(units, func(u *model.Unit) bool { return u.Slot == s }) {
			n++
		}
	}
	return n
}

// settleOrder is the order in which a turn settles, which is an implementation detail: plain units that commit, groups
// that commit, everything else.
func settleOrder(all []model.Settlement) []int {
	order := make([]int, len(all))
	for i := range order {
		order[i] = i
	}
	rank := func(st model.Settlement) int {
		switch {
		case st.Verdict != model.VerdictCommit:
			return 2
		case st.Unit.Group != "":
			return 1
		}
		return 0
	}
	slices.SortStableFunc(order, func(a, b int) int { return rank(all[a]) - rank(all[b]) })
	return order
}

// tell adds a turn to the step log.
func (d hosts) tell(r *modelReader, req model.TurnRequest, rep model.TurnReply, err error) {
	d.note("turn of %s, free %v, top %d: %v", r.r.Name(), req.Free, req.Top, err)
	for i, st := range req.Settle {
		got := "?"
		if i < len(rep.Results) {
			got = fmt.Sprint(rep.Results[i].Consequence, " ", rep.Results[i].Err)
		}
		d.note("  settle %v in %d: verdict %d, pause %v: consequence %s", unitNames(st.Unit), st.Unit.Slot, st.Verdict, st.Pause, got)
		for _, e := range st.Effects {
			d.note("    effect %d on %s%s %s, message %d, group %s, code %d, after %v", e.Kind, e.Conversation, e.Queue, e.Message.MessageID, e.Index, e.Group, e.Code, e.After)
		}
	}
	for _, u := range rep.Units {
		d.note("  got %v of %q in %d", unitNames(u), u.Group, u.Slot)
	}
	if rep.Again || rep.Alone || rep.Off {
		d.note("  again %v, alone %v, off %v", rep.Again, rep.Alone, rep.Off)
	}
}

// unit finds the model's unit.
func (d hosts) unit(r *modelReader, u *model.Unit) *modelUnit {
	i := slices.IndexFunc(r.slots[u.Slot], func(m *modelUnit) bool { return m.unit == u })
	if i < 0 {
		panic(fmt.Sprintf("unit %v is not in its slot", unitNames(u)))
	}
	return r.slots[u.Slot][i]
}
