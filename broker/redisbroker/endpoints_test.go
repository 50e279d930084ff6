package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// behindProxy is a client of its own whose commands pass a proxy, and another one that sees all.
func behindProxy(t *testing.T) (p *redistest.Proxy, b func() *Broker, fx *fixture) {
	t.Helper()
	s := redistest.Borrow(t)
	fx = &fixture{opt: Options{URL: s.URL(), Namespace: "r"}}
	fx.b = fx.open(t)
	services := []broker.Service{{Name: "//A", Queue: "qa", Contracts: []string{"DEFAULT"}}, {Name: "//B", Queue: "qb", Contracts: []string{"DEFAULT"}}}
	applyDefinitions(t, fx.b, broker.Definitions{
		Queues: []broker.QueueSettings{broker.DefaultQueue("q", false), broker.DefaultQueue("qa", true), broker.DefaultQueue("qb", true)}, Services: services,
	})
	p = redistest.NewProxy(t, s.Addr())
	return p, func() *Broker { return (&fixture{opt: Options{URL: p.URL(), Namespace: "r"}}).open(t) }, fx
}

// talk begins a dialog from //A to //B and sends the bodies on it.
func talk(t *testing.T, b *Broker, bodies ...string) {
	t.Helper()
	e, err := b.Begin(t.Context(), broker.Dialog{From: "//A", To: "//B"})
	if err != nil {
		t.Fatal(err)
	}
	for _, body := range bodies {
		if _, err := b.SendOn(t.Context(), e.Handle, broker.Outgoing{Body: []byte(body)}); err != nil {
			t.Fatal(err)
		}
	}
}

// wantUncounted checks that nothing on qb counts a delivery, and that the queue is on.
func wantUncounted(t *testing.T, b *Broker) {
	t.Helper()
	q, err := b.Queue(t.Context(), "qb")
	if err != nil || q.Status != broker.QueueActive {
		t.Errorf("the queue is %s, %v", q.Status, err)
	}
	rows, err := b.Peek(t.Context(), "qb", 0, 10)
	if err != nil {
		t.Fatal(err)
	}
	for i := range rows {
		if rows[i].DeliveryCount != 0 || rows[i].PoisonCount != 0 {
			t.Errorf("%s counts %d deliveries, %d rollbacks", rows[i].Body, rows[i].DeliveryCount, rows[i].PoisonCount)
		}
	}
}

var lookUp = redistest.Command("HMGET", "{r/qb}:ep")

func oneSlot() model.TurnRequest { return model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1} }

func commitOf(u *model.Unit) model.TurnRequest {
	req := oneSlot()
	req.Settle = []model.Settlement{{Unit: u}}
	return req
}

// wantUnit checks that a turn handed out one message with what its conversation says.
func wantUnit(t *testing.T, rep model.TurnReply, err error, body string) *model.Unit {
	t.Helper()
	if err != nil || len(rep.Units) != 1 {
		t.Fatalf("got %d units, %v; want %s", len(rep.Units), err, body)
	}
	m := rep.Units[0].Messages[0]
	if string(m.Body) != body || m.Service != "//B" || m.FarService != "//A" || m.Contract != "DEFAULT" || m.DeliveryCount != 0 {
		t.Errorf("got %q of %s from %s by %s, delivered %d times; want %s", m.Body, m.Service, m.FarService, m.Contract, m.DeliveryCount, body)
	}
	return rep.Units[0]
}

// TestAReceiveBringsWhatItNeeds: no second call is made whose failure would lose what was handed out.
func TestAReceiveBringsWhatItNeeds(t *testing.T) {
	p, open, fx := behindProxy(t)
	talk(t, fx.b, "m0")
	b := open()
	look := p.CutRequest(lookUp)
	d, err := b.Receive(t.Context(), "qb", model.ReceiveOptions{Max: 1, Lock: time.Minute})
	if err != nil || len(d) != 1 {
		t.Fatalf("got %d deliveries, %v", len(d), err)
	}
	wantUnit(t, model.TurnReply{Units: []*model.Unit{d[0].Unit}}, nil, "m0")
	select {
	case <-look.Hit():
		t.Error("the receive looked its conversation up in a call of its own")
	default:
	}
	if r, err := b.Settle(t.Context(), "qb", d[0].Token, model.Settlement{}); err != nil || r.Consequence != model.Committed {
		t.Errorf("settled: %+v, %v", r, err)
	}
	wantUncounted(t, fx.b)
}

// TestAFirstTurnBringsWhatItNeeds for six clients, one after another, each of which would have lost what it was handed.
func TestAFirstTurnBringsWhatItNeeds(t *testing.T) {
	p, open, fx := behindProxy(t)
	talk(t, fx.b, "m0")
	for range 6 {
		b := open()
		p.CutRequest(lookUp)
		r, err := b.OpenReader(t.Context(), "qb", model.ReaderOptions{Slots: 1})
		if err != nil {
			t.Fatal(err)
		}
		rep, err := r.Turn(t.Context(), oneSlot())
		wantUnit(t, rep, err, "m0")
		if err := r.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantUncounted(t, fx.b)
	}
}

// TestALaterTurnLooksAgain: a turn that was not asked for endpoints, since the last brought no news, gets them by a look-up, which is made again
// when it is cut; the next turn brings its own.
func TestALaterTurnLooksAgain(t *testing.T) {
	p, open, fx := behindProxy(t)
	talk(t, fx.b, "m0", "m1", "m2")
	r, err := open().OpenReader(t.Context(), "qb", model.ReaderOptions{Slots: 1})
	if err != nil {
		t.Fatal(err)
	}
	var u *model.Unit
	for _, body := range []string{"m0", "m1", "m2"} {
		req := oneSlot()
		if u != nil {
			req = commitOf(u)
		}
		rep, err := r.Turn(t.Context(), req)
		u = wantUnit(t, rep, err, body)
	}
	talk(t, fx.b, "n0")
	cut := p.CutRequest(lookUp)
	rep, err := r.Turn(t.Context(), commitOf(u))
	u = wantUnit(t, rep, err, "n0")
	cut.Await(t)
	talk(t, fx.b, "o0")
	look := p.CutRequest(lookUp)
	rep, err = r.Turn(t.Context(), commitOf(u))
	wantUnit(t, rep, err, "o0")
	select {
	case <-look.Hit():
		t.Error("the turn behind news did not bring its endpoints")
	default:
	}
}

// TestAFailedLookUpHidesNoCommit: the turn that committed says so, and what it could not complete goes back at once, uncounted.
func TestAFailedLookUpHidesNoCommit(t *testing.T) {
	p, open, fx := behindProxy(t)
	talk(t, fx.b, "m0", "m1", "m2")
	r, err := open().OpenReader(t.Context(), "qb", model.ReaderOptions{Slots: 1, Lease: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	rep, err := r.Turn(t.Context(), oneSlot())
	u := wantUnit(t, rep, err, "m0")
	for _, body := range []string{"m1", "m2"} {
		rep, err = r.Turn(t.Context(), commitOf(u))
		u = wantUnit(t, rep, err, body)
	}
	talk(t, fx.b, "n0") // the last turn brought no news: this one must be looked up
	for range 100 {
		p.CutRequest(lookUp)
	}
	rep, err = r.Turn(t.Context(), commitOf(u))
	if err != nil || len(rep.Results) != 1 || rep.Results[0].Consequence != model.Committed {
		t.Fatalf("the turn that committed says %+v, %v", rep.Results, err)
	}
	if len(rep.Units) != 0 || !rep.Again {
		t.Errorf("got %d units, again %v; want none, and another turn at once", len(rep.Units), rep.Again)
	}
	rep, err = r.Turn(t.Context(), model.TurnRequest{Top: 1})
	if err != nil || len(rep.Results) != 0 || rep.Waiting != 1 {
		t.Fatalf("got results %v, %d waiting, %v; want what was not handed out to wait again", rep.Results, rep.Waiting, err)
	}
	wantUncounted(t, fx.b)
	rep, err = r.Turn(t.Context(), oneSlot())
	wantUnit(t, rep, err, "n0")
}
