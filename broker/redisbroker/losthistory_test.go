package redisbroker

import (
	"maps"
	"slices"
	"time"

	"parley/broker/redisbroker/internal/turn"
	"parley/internal/model"
)

// history is what the server has after some step, as far as this test has to know it.
type history struct {
	written int64
	chains  []chain
	counts  map[string]int // body → failures of handlers
}

// chain is a session, a conversation or, when both are empty, a message of its own: what was sent, in order.
type chain struct {
	session, handle string
	bodies          []string
}

// queue is where the messages of a session are sent, and those of none.
func (c *chain) queue() string {
	if c.session != "" {
		return "q"
	}
	return "p"
}

// pastKept is how many steps a loss can take back.
const pastKept = 8

func (h history) clone() history {
	h.chains, h.counts = slices.Clone(h.chains), maps.Clone(h.counts)
	for i := range h.chains {
		h.chains[i].bodies = slices.Clone(h.chains[i].bodies)
	}
	return h
}

// remember keeps what the history is now.
func (x *losses) remember() {
	x.now.written = x.s.Written(x.t)
	x.past = append(x.past, x.now.clone())
	x.past = x.past[max(0, len(x.past)-pastKept):]
}

// checkCount wants what failed to be counted, and nothing else. Readers that die here hold nothing (leave), so no death is counted.
func (x *losses) checkCount(u *model.Unit) {
	x.t.Helper()
	if got, want := u.Messages[0].DeliveryCount, x.now.counts[bodyOf(u)]; got < want || got > want+x.again[bodyOf(u)] {
		x.t.Errorf("%s counts %d failures; it had %d", bodyOf(u), got, want)
	}
}

// finish has everything worked off, and compares.
func (x *losses) finish() {
	x.wire.calm()
	for _, w := range slices.Clone(x.readers) {
		x.close(w)
	}
	for range 4 {
		x.clock.Add(70_000)
		x.keep()
	}
	for _, queue := range worked {
		x.workOff(queue)
	}
	x.clean()
	for _, queue := range worked {
		s, err := x.b.Snapshot(x.t.Context(), queue)
		if err != nil {
			x.t.Fatal(err)
		}
		if len(s.Locks)+len(s.Readers)+len(s.Ready)+s.Attempts != 0 || s.Counts.Ready+s.Counts.Locked != 0 {
			x.t.Errorf("left in %s: locks %v, readers %v, ready %v, %d attempts, counts %+v", queue, s.Locks, s.Readers, s.Ready, s.Attempts, s.Counts)
		}
	}
	x.compare()
}

func (x *losses) workOff(queue string) {
	x.t.Helper()
	o, err := x.b.OpenReader(x.t.Context(), queue, model.ReaderOptions{Slots: 3, Limit: 100, Lease: 10 * time.Second})
	if err != nil {
		x.t.Fatal(err)
	}
	w := &worker{queue: queue, r: o.(*turn.Reader)}
	for {
		req := model.TurnRequest{Top: 1, Free: []int{0, 1, 2}, Empty: 3}
		for _, u := range w.units {
			req.Settle = append(req.Settle, commitNoted(u))
		}
		rep, err := w.r.Turn(x.t.Context(), req)
		if err != nil {
			x.t.Fatal(err)
		}
		for _, u := range rep.Units {
			x.checkCount(u)
		}
		w.units = rep.Units
		if len(w.units) == 0 && !rep.Again {
			break
		}
	}
	if err := w.r.Close(x.t.Context()); err != nil {
		x.t.Fatal(err)
	}
}

// compare wants everything that was sent, and is not among what the server lost, to be committed once, each chain in its order.
func (x *losses) compare() {
	rows, err := x.b.Peek(x.t.Context(), "did", 0, 100_000)
	if err != nil {
		x.t.Fatal(err)
	}
	at, n := map[string]int{}, map[string]int{}
	for i := range rows {
		at[string(rows[i].Body)] = i
		n[string(rows[i].Body)]++
	}
	want := 0
	for _, c := range x.now.chains {
		for i, b := range c.bodies {
			want++
			if n[b] != 1 {
				x.t.Errorf("%s was committed %d times; want once", b, n[b])
			}
			if i > 0 && at[b] < at[c.bodies[i-1]] {
				x.t.Errorf("%s was committed before %s, which was sent before it", b, c.bodies[i-1])
			}
		}
	}
	if len(rows) != want {
		x.t.Errorf("%d commits; want %d", len(rows), want)
	}
	x.note("%d messages", want)
}
