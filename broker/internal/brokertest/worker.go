package brokertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// worker is a reader that a test drives step by step. It does nothing by itself, so an unused worker acts like a killed
// host.
type worker struct {
	e     *env
	r     model.Reader
	top   int
	slots [][]*model.Unit // what each slot holds, first the one that runs

	batchWait *time.Duration // nil: it takes no batches
}

// open opens a reader with that many slots, and TOP 1, on queue.
func (e *env) open(queue string, slots int) *worker {
	e.t.Helper()
	return e.openAt(e.h.Broker, queue, slots)
}

// openAt is open for one of the two clients.
func (e *env) openAt(b Broker, queue string, slots int) *worker {
	e.t.Helper()
	return e.openWith(b, queue, model.ReaderOptions{Slots: slots, Limit: 1000, HostName: "test"})
}

func (e *env) openWith(b Broker, queue string, opt model.ReaderOptions) *worker {
	e.t.Helper()
	slots := opt.Slots
	r, err := b.OpenReader(e.ctx, queue, opt)
	if err != nil {
		e.t.Fatalf("open reader on %s: %v", queue, err)
	}
	if r == nil || r.Slots() != slots {
		e.t.Fatalf("open reader on %s: got %v, want %d slots", queue, r, slots)
	}
	return &worker{e: e, r: r, top: 1, slots: make([][]*model.Unit, slots)}
}

// turn makes one turn and tracks the slots' units.
func (w *worker) turn(req model.TurnRequest) (model.TurnReply, error) {
	w.e.t.Helper()
	if req.Top == 0 {
		req.Top = w.top
	}
	if w.batchWait != nil && len(req.Free)+len(req.Settle) > 0 {
		req.Batch, req.BatchWait = true, *w.batchWait
	}
	rep, err := w.r.Turn(w.e.ctx, req)
	if err != nil {
		return rep, err
	}
	if len(rep.Results) != len(req.Settle) {
		w.e.t.Fatalf("turn: %d results for %d settlements", len(rep.Results), len(req.Settle))
	}
	for _, st := range req.Settle {
		i := st.Unit.Slot
		w.slots[i] = slices.DeleteFunc(w.slots[i], func(u *model.Unit) bool { return u == st.Unit })
	}
	for _, u := range rep.Units {
		if u.Slot < 0 || u.Slot >= len(w.slots) || len(u.Messages) == 0 {
			w.e.t.Fatalf("turn handed out a broken unit: %+v", u)
		}
		w.slots[u.Slot] = append(w.slots[u.Slot], u)
	}
	return rep, nil
}

// free is the slots that hold nothing, and how many they are.
func (w *worker) free() []int {
	var free []int
	for i, us := range w.slots {
		if len(us) == 0 {
			free = append(free, i)
		}
	}
	return free
}

// receive asks for units for all empty slots.
func (w *worker) receive() model.TurnReply {
	w.e.t.Helper()
	rep := w.settleTake()
	if rep.Off {
		w.e.t.Fatalf("receive: the queue is off")
	}
	return rep
}

// settleTake settles and asks for units for all slots that are empty then. It repeats while the reply has Again set.
func (w *worker) settleTake(settle ...model.Settlement) model.TurnReply {
	w.e.t.Helper()
	var all model.TurnReply
	for n := 0; ; n++ {
		free := w.free()
		for _, st := range settle {
			if len(w.slots[st.Unit.Slot]) == 1 {
				free = append(free, st.Unit.Slot)
			}
		}
		rep, err := w.turn(model.TurnRequest{Settle: settle, Free: free, Empty: len(free)})
		if err != nil {
			w.e.t.Fatalf("turn: %v", err)
		}
		rep.Units, rep.Results = append(all.Units, rep.Units...), append(all.Results, rep.Results...)
		all, settle = rep, nil
		if !rep.Again || len(w.free()) == 0 {
			return all
		}
		if n == 1000 {
			w.e.t.Fatalf("receive says again for ever")
		}
	}
}

// window asks for n units for one slot, whatever it holds.
func (w *worker) window(slot, n int) []*model.Unit {
	w.e.t.Helper()
	free, empty := slices.Repeat([]int{slot}, n), 0
	if len(w.slots[slot]) == 0 {
		empty = 1
	}
	rep, err := w.turn(model.TurnRequest{Free: free, Empty: empty})
	if err != nil {
		w.e.t.Fatalf("turn: %v", err)
	}
	return rep.Units
}

// one receives and expects exactly one unit, with the messages named ids.
func (w *worker) one(ids ...string) *model.Unit {
	w.e.t.Helper()
	rep := w.receive()
	w.e.equal("received", names(rep.Units), "["+strings.Join(ids, "+")+"]")
	return rep.Units[0]
}

// none receives and expects nothing.
func (w *worker) none() {
	w.e.t.Helper()
	if rep := w.receive(); len(rep.Units) != 0 {
		w.e.t.Fatalf("received %v, want nothing", names(rep.Units))
	}
}

// settle settles one unit and takes nothing.
func (w *worker) settle(st model.Settlement) model.SettleResult {
	w.e.t.Helper()
	rep, err := w.turn(model.TurnRequest{Settle: []model.Settlement{st}})
	if err != nil {
		w.e.t.Fatalf("settle: %v", err)
	}
	return rep.Results[0]
}

// want settles one unit and fails the test unless that leads to c.
func (w *worker) want(c model.Consequence, st model.Settlement) {
	w.e.t.Helper()
	if r := w.settle(st); r.Consequence != c {
		w.e.t.Fatalf("settling %v led to %d (%v), want %d", names([]*model.Unit{st.Unit}), r.Consequence, r.Err, c)
	}
}

// commit commits u with effects.
func (w *worker) commit(u *model.Unit, effects ...model.Effect) {
	w.e.t.Helper()
	w.want(model.Committed, commit(u, effects...))
}

// fail rolls u back with an immediate retry.
func (w *worker) fail(u *model.Unit) {
	w.e.t.Helper()
	w.want(model.RolledBack, failure(u))
}

// close closes the reader, which releases its units.
func (w *worker) close() {
	w.e.t.Helper()
	if err := w.r.Close(w.e.ctx); err != nil {
		w.e.t.Fatalf("close: %v", err)
	}
}

// drain commits everything that is deliverable now and returns the names of the messages in the order of their commits.
func (w *worker) drain() []string {
	w.e.t.Helper()
	var order []string
	for range 10_000 {
		rep := w.receive()
		if len(rep.Units) == 0 {
			return order
		}
		for _, u := range rep.Units {
			w.commit(u)
			order = append(order, unitNames(u)...)
		}
	}
	w.e.t.Fatalf("the queue never gets empty")
	return nil
}

// commit is the settlement that commits u.
func commit(u *model.Unit, effects ...model.Effect) model.Settlement {
	return model.Settlement{Unit: u, Verdict: model.VerdictCommit, Effects: effects}
}

// failure is the settlement of a handler that returned an error.
func failure(u *model.Unit) model.Settlement {
	return model.Settlement{
		Unit: u, Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, FailText: "it broke", Pause: -1,
	}
}

// pause is failure with a pause of d.
func pause(u *model.Unit, d time.Duration) model.Settlement {
	st := failure(u)
	st.Pause = d
	return st
}

// release is the settlement of a unit that never reached a handler.
func release(u *model.Unit) model.Settlement {
	return model.Settlement{Unit: u, Verdict: model.VerdictRelease}
}

// names is the names of the messages of units, those of one unit joined by "+".
func names(units []*model.Unit) []string {
	all := make([]string, len(units))
	for i, u := range units {
		all[i] = strings.Join(unitNames(u), "+")
	}
	return all
}

// unitNames is the bodies of u's application messages and the kinds of its system messages.
func unitNames(u *model.Unit) []string {
	ids := make([]string, len(u.Messages))
	for i, m := range u.Messages {
		ids[i] = name(m)
	}
	return ids
}

func name(m broker.Message) string {
	switch m.Kind {
	case broker.KindDialogTimer:
		return "Timer"
	case broker.KindError:
		return "Error"
	case broker.KindEndDialog:
		return "EndDialog"
	}
	return string(m.Body)
}

// numbered is prefix0 … prefix(n−1).
func numbered(prefix string, n int) []string {
	ids := make([]string, n)
	for i := range ids {
		ids[i] = fmt.Sprint(prefix, i)
	}
	return ids
}

func contains(s, part string) bool { return strings.Contains(s, part) }

// workInTurns lets n readers work in turns until queue is empty; play settles each unit, and no group is ever held twice.
func workInTurns(e *env, queue string, n int, play func(w *worker, u *model.Unit, nth int)) {
	e.t.Helper()
	workers := make([]*worker, n)
	for i := range workers {
		workers[i] = e.open(queue, 1+i%2)
	}
	nth, idle := 0, 0
	for i := 0; idle < 2*n; i++ {
		if i > 100_000 {
			e.t.Fatalf("%s never gets empty", queue)
		}
		w := workers[i%n]
		var mine []*model.Unit
		for _, slot := range w.slots {
			mine = append(mine, slot...)
		}
		for _, u := range mine {
			play(w, u, nth)
			nth++
		}
		w.receive()
		held := map[string]bool{}
		busy := false
		for _, o := range workers {
			for _, slot := range o.slots {
				for _, u := range slot {
					if u.Group != "" && held[u.Group] {
						e.t.Fatalf("%s is held twice", u.Group)
					}
					held[u.Group], busy = true, true
				}
			}
		}
		if idle++; busy || len(mine) > 0 {
			idle = 0
		}
	}
}

// drainAll commits all of queue with a reader of its own.
func (e *env) drainAll(queue string) []string {
	e.t.Helper()
	w := e.open(queue, 1)
	order := w.drain()
	w.close()
	return order
}

// deadLetter is the settlement of a handler that wants the unit dead-lettered.
func deadLetter(u *model.Unit) model.Settlement {
	return model.Settlement{Unit: u, Verdict: model.VerdictDeadLetter, Reason: "Unwanted"}
}

// fileAll moves everything waiting on home into its backlog, by holding its group once.
func (w *worker) fileAll() {
	w.e.t.Helper()
	u := w.one("a0")
	v := w.e.open(homeQueue, 1)
	v.none()
	v.close()
	w.want(model.Released, release(u))
}
