package redisbroker

import (
	"context"
	"fmt"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/internal/brokertest"
	"parley/broker/redisbroker/internal/transmit"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// onEach runs f on a namespace of the real server and on one of the embedded server, each with queues work and home that serve
// //t/Work and //t/Home.
func onEach(t *testing.T, f func(t *testing.T, fx *fixture)) {
	t.Helper()
	for name, open := range map[string]brokertest.New{"real": openReal(redistest.Shared(t), nil), "embedded": openEmbedded(nil)} {
		t.Run(name, func(t *testing.T) {
			tier.NoRaceIfEmbedded(t)
			h := open(t)
			b := h.Broker.(*Broker)
			fx := &fixture{opt: Options{URL: b.URL(), Namespace: b.Namespace(), Now: theirTime(b)}, b: b, advance: h.Advance}
			contracts := []string{broker.ContractDefault}
			applyDefinitions(t, fx.b, broker.Definitions{
				Queues:   []broker.QueueSettings{broker.DefaultQueue("work", true), broker.DefaultQueue("home", true)},
				Services: []broker.Service{{Name: "//t/Work", Queue: "work", Contracts: contracts}, {Name: "//t/Home", Queue: "home", Contracts: contracts}},
			})
			f(t, fx)
		})
	}
}

func applyDefinitions(t testing.TB, b *Broker, d broker.Definitions) {
	t.Helper()
	if _, err := b.Apply(t.Context(), d, false); err != nil {
		t.Fatal(err)
	}
}

// begin begins a dialog from //t/Home to //t/Work.
func begin(t testing.TB, b *Broker) string {
	t.Helper()
	e, err := b.Begin(t.Context(), broker.Dialog{From: "//t/Home", To: "//t/Work"})
	if err != nil {
		t.Fatal(err)
	}
	return e.Handle
}

func say(t *testing.T, b *Broker, handle string, ids ...string) {
	t.Helper()
	for _, id := range ids {
		if _, err := b.SendOn(t.Context(), handle, broker.Outgoing{MessageID: id, Body: []byte(id)}); err != nil {
			t.Fatal(err)
		}
	}
}

// readyIn is the message ids that wait on queue, in order.
func readyIn(t *testing.T, b *Broker, queue string) string {
	t.Helper()
	rows, err := b.Peek(t.Context(), queue, 0, 1000)
	if err != nil {
		t.Fatal(err)
	}
	ids := []string{}
	for _, m := range rows {
		ids = append(ids, string(m.Body))
	}
	return fmt.Sprint(ids)
}

func wantReady(t *testing.T, b *Broker, what, queue, want string) {
	t.Helper()
	if got := readyIn(t, b, queue); got != want {
		t.Fatalf("%s: %s holds %s, want %s", what, queue, got, want)
	}
}

func setStatus(t *testing.T, b *Broker, queue string, s broker.QueueStatus) {
	t.Helper()
	if err := b.SetStatus(t.Context(), queue, s); err != nil {
		t.Fatal(err)
	}
}

// transmitAll moves on what waits in the transmission streams of a queue. It returns when to look again (ms; 0: nothing waits).
func (b *Broker) transmitAll(ctx context.Context, prefix string, rep *model.MaintenanceReport) (int64, error) {
	targets, err := b.transmitter.Targets(ctx, prefix)
	var next int64
	for _, t := range targets {
		at, err := b.transmitter.TransmitStream(ctx, prefix, t, rep)
		if err != nil {
			return next, err
		}
		if at != 0 && (next == 0 || at < next) {
			next = at
		}
	}
	return next, err
}

// transmitHome makes one pass of the transmitter over what waits on home.
func transmitHome(t *testing.T, b *Broker) {
	t.Helper()
	if _, err := b.transmitAll(t.Context(), b.conn.Keys().Prefix("home"), &model.MaintenanceReport{}); err != nil {
		t.Fatal(err)
	}
}

// headOfHome is the first entry of the transmission stream from home to //t/Work.
func headOfHome(t *testing.T, b *Broker) *transmit.Transmission {
	t.Helper()
	a, err := b.conn.RepeatStrings(t.Context(), "txhead", b.conn.Keys().Prefix("home")+"meta", b.conn.Now(), "//t/Work", "another transmitter", 1)
	if err != nil || a[0] != "ENTRY" {
		t.Fatalf("txhead: %v, %v", a, err)
	}
	return &transmit.ParseRun(a[1:])[0]
}

// TestTX_5: status 2 does not occur; a message whose forerunner is missing is refused and tried again.
func TestTX_5_a_gap_is_refused_until_it_is_filled(t *testing.T) {
	onEach(t, func(t *testing.T, fx *fixture) {
		c := begin(t, fx.b)
		say(t, fx.b, c, "first")
		setStatus(t, fx.b, "work", broker.QueueOff)
		say(t, fx.b, c, "m0", "m1")
		setStatus(t, fx.b, "work", broker.QueueActive)
		m0 := headOfHome(t, fx.b)
		fx.advance(time.Minute)                                                // past the other's lease
		fx.do(t, "XDEL", fx.b.conn.Keys().Prefix("home")+"tx://t/Work", m0.ID) // m0 has lost its way
		transmitHome(t, fx.b)
		wantReady(t, fx.b, "m1 came first", "work", "[first]")
		info, err := fx.b.Queue(t.Context(), "home")
		if err != nil || len(info.Transmit) != 1 || info.Transmit[0].Waiting != 1 {
			t.Fatalf("transmission: %+v, %v", info.Transmit, err)
		}
		m0.ID = "1-0"
		n, a, err := fx.b.transmitter.Arrive(t.Context(), "{elsewhere}://t/Work", "work", []transmit.Transmission{*m0})
		if err != nil || n != 1 {
			t.Fatalf("m0: %v, %v", a, err)
		}
		fx.advance(time.Minute)
		transmitHome(t, fx.b)
		wantReady(t, fx.b, "m0 came", "work", "[first m0 m1]")
	})
}

// A repeat is known by the stream id of the last entry that came, so ids must grow even when the server's clock does not.
func TestTransmissionGoesOnWhenTheServersClockWentBack(t *testing.T) {
	onEach(t, func(t *testing.T, fx *fixture) {
		c := begin(t, fx.b)
		setStatus(t, fx.b, "work", broker.QueueOff)
		say(t, fx.b, c, "m0")
		m := headOfHome(t, fx.b)
		args := []any{"XADD", fx.b.conn.Keys().Prefix("home") + "tx://t/Work", "9999999999999-0"} // as if it was sent before the clock went back
		for k, v := range m.Fields {
			args = append(args, k, v)
		}
		fx.do(t, args...)
		fx.do(t, "XDEL", fx.b.conn.Keys().Prefix("home")+"tx://t/Work", m.ID)
		setStatus(t, fx.b, "work", broker.QueueActive)
		fx.advance(time.Minute)
		transmitHome(t, fx.b)
		wantReady(t, fx.b, "before", "work", "[m0]")
		setStatus(t, fx.b, "work", broker.QueueOff)
		say(t, fx.b, c, "m1")
		setStatus(t, fx.b, "work", broker.QueueActive)
		fx.advance(time.Minute)
		transmitHome(t, fx.b)
		wantReady(t, fx.b, "after", "work", "[m0 m1]")
	})
}

// theirTime is the clock that the test of b gives to its scripts.
func theirTime(b *Broker) func() int64 {
	return func() int64 {
		t, _ := b.conn.TestClock()
		return t.UnixMilli()
	}
}
