package redisbroker

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// manyHeld is more than Lua passes to one call, which is about 8,000 values. A reader may ask for that many: slots × top.
const manyHeld = 10_100

// sendMany sends manyHeld messages, of so many sessions by turns, or of none.
func (x *lost) sendMany(sessions int) {
	x.t.Helper()
	all := make([]broker.Outgoing, manyHeld)
	for i := 0; sessions > 0 && i < len(all); i++ {
		all[i].SessionID = strconv.Itoa(i % sessions)
	}
	if _, err := x.b.Send(x.t.Context(), "q", all...); err != nil {
		x.t.Fatal(err)
	}
}

// takeMany has a new reader receive all of them, top to a unit.
func (x *lost) takeMany(top int) (model.Reader, []*model.Unit) {
	x.t.Helper()
	r, err := x.b.OpenReader(x.t.Context(), "q", model.ReaderOptions{Slots: 1, Lease: time.Minute})
	if err != nil {
		x.t.Fatal(err)
	}
	if top > 1 { // so that units are full although a call reads only some of the sessions' messages
		(&rig{x.fixture, x.t}).file("q")
	}
	var units []*model.Unit
	for len(units) < manyHeld/top {
		rep, err := r.Turn(x.t.Context(), model.TurnRequest{Free: make([]int, manyHeld/top-len(units)), Empty: 1, Top: top})
		if err != nil || len(rep.Units) == 0 {
			x.t.Fatalf("received %d units, %v; want %d", len(units), err, manyHeld/top)
		}
		units = append(units, rep.Units...)
	}
	return r, units
}

// settlingAll is the end of units that all get one verdict.
func settlingAll(v model.Verdict) func(*lost, model.Reader, []*model.Unit) error {
	return func(x *lost, r model.Reader, units []*model.Unit) error {
		var req model.TurnRequest
		for _, u := range units {
			req.Settle = append(req.Settle, model.Settlement{Unit: u, Verdict: v, Reason: "Many"})
		}
		_, err := r.Turn(x.t.Context(), req)
		return err
	}
}

// The ways in which a reader lets go of all that it holds, and how many messages are ready then.
var lettingGo = map[string]struct {
	end   func(*lost, model.Reader, []*model.Unit) error
	ready int64
}{
	"commits":      {settlingAll(model.VerdictCommit), 0},
	"rolls back":   {settlingAll(model.VerdictRollback), manyHeld},
	"dead-letters": {settlingAll(model.VerdictDeadLetter), 0},
	"closes":       {func(x *lost, r model.Reader, _ []*model.Unit) error { return r.Close(x.t.Context()) }, manyHeld},
	"dies": {func(x *lost, _ model.Reader, _ []*model.Unit) error {
		x.clock.Add(60_001)
		_, err := x.b.Maintain(x.t.Context())
		return err
	}, manyHeld},
}

func TestAReaderThatHoldsManyLosesNone(t *testing.T) {
	tier.Matrix(t)
	for shape, c := range map[string]struct{ sessions, top int }{"plain": {0, 1}, "many units": {101, 100}, "one unit": {1, manyHeld}} {
		for name, way := range lettingGo {
			t.Run(shape+", "+name, func(t *testing.T) {
				x := newLostOn(t, redistest.Borrow(t))
				x.sendMany(c.sessions)
				r, units := x.takeMany(c.top)
				if err := way.end(x, r, units); err != nil {
					t.Fatal(err)
				}
				var q broker.QueueInfo
				var err error
				redistest.Eventually(t, "Redis to answer", func() bool { // on a busy machine, a script for so large a unit outlasts a call's timeout
					q, err = x.b.Queue(t.Context(), "q")
					return !errors.Is(err, broker.ErrUnreachable)
				})
				if err != nil || q.Counts.Ready != way.ready || q.Counts.Locked != 0 {
					t.Errorf("the queue has %+v, %v; want %d ready and none locked", q.Counts, err, way.ready)
				}
				x.clean()
			})
		}
	}
}
