package redisbroker

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// rig is a broker on a private server with a test clock, for scenarios with many or large messages. Its queues are q and out,
// and from and to, which serve services of the same names.
type rig struct {
	*fixture
	t testing.TB
}

func newRig(t testing.TB, patch func(name, source string) string) *rig {
	return newRigOn(t, redistest.Borrow(t), patch)
}

func newRigOn(t testing.TB, s *redistest.Server, patch func(name, source string) string) *rig {
	_, fx := newHarness(t, s.URL(), patch)
	var d broker.Definitions
	for _, name := range []string{"q", "out", "from", "to"} {
		d.Queues = append(d.Queues, rigQueue(name))
	}
	for _, name := range []string{"from", "to"} {
		d.Services = append(d.Services, broker.Service{Name: name, Queue: name, Contracts: []string{broker.ContractDefault}})
	}
	applyDefinitions(t, fx.b, d)
	return &rig{fx, t}
}

func rigQueue(name string) broker.QueueSettings {
	q := broker.DefaultQueue(name, false)
	q.MaxMessageSize = 1 << 20
	return q
}

func (x *rig) ok(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *rig) configure(name string, change func(*broker.QueueSettings)) {
	x.t.Helper()
	q := rigQueue(name)
	change(&q)
	applyDefinitions(x.t, x.b, broker.Definitions{Queues: []broker.QueueSettings{q}})
}

// numbered returns "0" to the decimal n-1, the ids that send gives.
func numbered(n int) []string {
	ids := make([]string, n)
	for i := range ids {
		ids[i] = strconv.Itoa(i)
	}
	return ids
}

// send sends n copies of m, with numbered ids unless m has one.
func (x *rig) send(queue string, n int, m broker.Outgoing) {
	x.t.Helper()
	all := slices.Repeat([]broker.Outgoing{m}, n)
	for i := 0; m.MessageID == "" && i < n; i++ {
		all[i].MessageID = strconv.Itoa(i)
	}
	for some := range slices.Chunk(all, max(1, (1<<20)/(len(m.Body)+2000))) {
		_, err := x.b.Send(x.t.Context(), queue, some...)
		x.ok(err)
	}
}

func (x *rig) receive(path string, opt model.ReceiveOptions) []model.Delivery {
	x.t.Helper()
	got, err := x.b.Receive(x.t.Context(), path, opt)
	x.ok(err)
	if len(got) != max(opt.Max, opt.Top, 1) {
		x.t.Fatalf("received %d messages with %+v", len(got), opt)
	}
	return got
}

func (x *rig) settle(path string, got []model.Delivery, s model.Settlement) {
	x.t.Helper()
	all := make([]model.TokenSettlement, len(got))
	for i, d := range got {
		s.Unit = d.Unit
		all[i] = model.TokenSettlement{Token: d.Token, Settlement: s}
	}
	results, err := x.b.SettleMany(x.t.Context(), path, all)
	x.ok(err)
	for _, r := range results {
		x.ok(r.Err)
	}
}

// commitEffects has units on the queue from commit the effects, a few hundred each.
func (x *rig) commitEffects(effects []model.Effect) {
	x.t.Helper()
	for some := range slices.Chunk(effects, 500) {
		x.send("from", 1, broker.Outgoing{})
		x.settle("from", x.receive("from", model.ReceiveOptions{}), model.Settlement{Effects: some})
	}
}

// dialog begins a dialog and sends n messages on it.
func (x *rig) dialog(n int) broker.Endpoint {
	x.t.Helper()
	e, err := x.b.Begin(x.t.Context(), broker.Dialog{From: "from", To: "to", Lifetime: time.Hour})
	x.ok(err)
	x.commitEffects(slices.Repeat([]model.Effect{{Kind: model.EffectSend, Conversation: e.Handle, Message: broker.Outgoing{Body: []byte("x")}}}, n))
	e, err = x.b.Endpoint(x.t.Context(), e.Handle)
	x.ok(err)
	return e
}

// file moves all unread messages of a queue into the lists of their groups, as happens behind a locked message.
func (x *rig) file(queue string) {
	x.t.Helper()
	_, err := x.b.Receive(x.t.Context(), queue, model.ReceiveOptions{Session: "none"})
	x.ok(err)
}

// reader opens a reader, and returns a request that offers each of its slots.
func (x *rig) reader(queue string, slots, top int) (model.Reader, model.TurnRequest) {
	x.t.Helper()
	r, err := x.b.OpenReader(x.t.Context(), queue, model.ReaderOptions{Slots: slots, Lease: time.Minute})
	x.ok(err)
	req := model.TurnRequest{Empty: slots, Top: top}
	for slot := range slots {
		req.Free = append(req.Free, slot)
	}
	return r, req
}

// drain settles units as decide says until none is left, and returns the ids of the committed messages in order.
func (x *rig) drain(queue string, slots, top int, decide func(*model.Unit) model.Settlement) (ids []string) {
	x.t.Helper()
	r, req := x.reader(queue, slots, top)
	for more := true; more; {
		rep, err := r.Turn(x.t.Context(), req)
		x.ok(err)
		for _, res := range rep.Results {
			for i := 0; res.Consequence == model.Committed && i < len(res.Unit.Messages); i++ {
				ids = append(ids, res.Unit.Messages[i].MessageID)
			}
		}
		req.Settle, more = nil, rep.Again || len(rep.Units) > 0
		for _, u := range rep.Units {
			s := decide(u)
			s.Unit = u
			req.Settle = append(req.Settle, s)
		}
	}
	x.ok(r.Close(x.t.Context()))
	return ids
}

func alwaysCommit(*model.Unit) model.Settlement { return model.Settlement{} }

// wantOrder drains a queue and compares the ids.
func (x *rig) wantOrder(queue string, want ...string) {
	x.t.Helper()
	if got := x.drain(queue, 1, 100, alwaysCommit); !slices.Equal(got, want) {
		x.t.Errorf("%s delivered %d messages, %.200v; want %d, %.200v", queue, len(got), strings.Join(got, " "), len(want), strings.Join(want, " "))
	}
}

// after moves the clock and runs maintenance.
func (x *rig) after(d time.Duration) {
	x.t.Helper()
	x.clock.Add(d.Milliseconds())
	_, err := x.b.Maintain(x.t.Context())
	x.ok(err)
}

func (x *rig) info(queue string) broker.QueueInfo {
	x.t.Helper()
	q, err := x.b.Queue(x.t.Context(), queue)
	x.ok(err)
	return q
}

func (x *rig) wantCounts(queue string, want broker.Counts) {
	x.t.Helper()
	got := x.info(queue).Counts
	if got.Total = 0; got != want {
		x.t.Errorf("%s has %+v, want %+v", queue, got, want)
	}
}

func (x *rig) audit() {
	x.t.Helper()
	report, err := x.b.Audit(x.t.Context())
	x.ok(err)
	if len(report.Differences) > 0 {
		x.t.Errorf("audit found %d differences, first %+v", len(report.Differences), report.Differences[0])
	}
}
