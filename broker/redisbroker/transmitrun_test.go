package redisbroker

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/transmit"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestARunOfATransmissionArrivesOnceWhereverItIsCut loses the reply to each call of a run in turn: the whole of it may have arrived, or a part.
func TestARunOfATransmissionArrivesOnceWhereverItIsCut(t *testing.T) {
	tier.Slow(t)
	proxied(t, func(t *testing.T, b *Broker, p *redistest.Proxy) {
		ctx, want := t.Context(), []string{}
		e, err := b.Begin(ctx, broker.Dialog{From: "A", To: "B"})
		if err != nil {
			t.Fatal(err)
		}
		for cut := range 9 {
			setStatus(t, b, "q", broker.QueueOff)
			setStatus(t, b, "b", broker.QueueOff)
			for i := range 6 {
				id := fmt.Sprintf("m%d.%d", cut, i)
				want = append(want, id)
				say(t, b, e.Handle, id)
				if _, err := b.dialogStore.Work(ctx, "a", model.Effect{Kind: model.EffectSendTo, Queue: "q", Message: withID(id)}); err != nil {
					t.Fatal(err)
				}
			}
			setStatus(t, b, "q", broker.QueueActive)
			setStatus(t, b, "b", broker.QueueActive)
			p.CutReply(redistest.Nth(cut+1, redistest.Command("EVALSHA")))
			redistest.Eventually(t, "all is transmitted", func() bool {
				_, err := b.transmitAll(ctx, b.conn.Keys().Prefix("a"), &model.MaintenanceReport{})
				info, look := b.Queue(ctx, "a")
				return err == nil && look == nil && info.Counts.Transmission == 0
			})
			for _, q := range []string{"q", "b"} {
				if got := stored(t, b, q); got != strings.Join(want, " ") {
					t.Fatalf("cut %d: %s holds %s, want %s", cut, q, got, want)
				}
			}
		}
		wantEvents(t, b, "a", "transmission_repeats", "target")
		clean(t, b)
	})
}

// TestARunCostsThreeCalls: what waits goes to its target together, whatever it is.
func TestARunCostsThreeCalls(t *testing.T) {
	onEach(t, func(t *testing.T, fx *fixture) {
		setStatus(t, fx.b, "work", broker.QueueOff)
		waiting(t, fx.b, "dialog", 2*transmit.TransmitRun)
		waiting(t, fx.b, "plain", 2*transmit.TransmitRun)
		setStatus(t, fx.b, "work", broker.QueueActive)
		made := map[string]int{}
		for _, name := range []string{"txhead", "arrive", "txdone"} {
			fx.b.conn.Redis().AddHook(calls{fx.b.conn.DigestOf(name), func(string, []any) { made[name]++ }})
		}
		transmitHome(t, fx.b)
		// A stream is empty at the third look, and a script that the server does not know is sent again.
		if made["arrive"] > 4+1 || made["txdone"] > 4+1 || made["txhead"] > 6+1 {
			t.Errorf("two runs each of two streams cost %v", made)
		}
		if n := countsOf(t, fx.b, "work").Ready; n != 4*transmit.TransmitRun {
			t.Errorf("%d messages arrived, want %d", n, 4*transmit.TransmitRun)
		}
	})
}

// behindRun calls lose once, between the next call of a script and its reply.
type behindRun struct {
	client *Broker
	script string
	lose   func()
}

func (h *behindRun) DialHook(next redis.DialHook) redis.DialHook { return next }

func (h *behindRun) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if a := cmd.Args(); h.lose != nil && err == nil && a[0] == "evalsha" && a[1] == h.client.conn.DigestOf(h.script) {
			lose := h.lose
			h.lose = nil
			lose()
		}
		return err
	}
}

func (h *behindRun) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// inARun returns a fixture with six messages that go from home to work in one run, and what happens behind it.
func inARun(t *testing.T) (*fixture, *behindRun) {
	t.Helper()
	fx := lossFixture(t)
	say(t, fx.b, begin(t, fx.b), "m0", "m1", "m2", "m3", "m4", "m5")
	return fx, hookAfter(t, fx.b, "arrive")
}

func hookAfter(t *testing.T, b *Broker, script string) *behindRun {
	t.Helper()
	if err := b.conn.Redis().ScriptLoad(t.Context(), b.conn.TextOf(script)).Err(); err != nil {
		t.Fatal(err)
	}
	h := &behindRun{client: b, script: script}
	b.conn.Redis().AddHook(h)
	return h
}

// A transmitter stalls with a run. Another takes over, delivers a longer one, and dies before it tells the source.
func TestARunThatALongerOneOvertookIsNotRepeated(t *testing.T) {
	fx := lossFixture(t)
	home := fx.b.conn.Keys().Prefix("home")
	sendLater(t, fx.b, "p0", "p1")
	hookAfter(t, fx.b, "txhead").lose = func() {
		sendLater(t, fx.b, "p2")
		fx.clock.Add(65_000)
		a, err := fx.b.conn.RepeatStrings(t.Context(), "txhead", home+"meta", fx.b.conn.Now(), "queue:work", "another transmitter", 0, "", "", "", "", transmit.TransmitRun)
		if err != nil {
			t.Fatal(err)
		}
		if n, _, err := fx.b.transmitter.Arrive(t.Context(), home+"queue:work", "work", transmit.ParseRun(a[1:])); n != 3 {
			t.Fatalf("%d entries arrived: %v", n, err)
		}
	}
	fx.arrives(t)
	wantReady(t, fx.b, "each arrives once", "work", "[p0 p1 p2]")
	wantEvents(t, fx.b, "home", "transmission_repeats", "target")
}

// A failover loses an arrival. The same client's drain then starts, and is cancelled at the latest when it has the lease.
func TestADrainDoesNotRenewTheLeaseOfALostArrival(t *testing.T) {
	fx := lossFixture(t)
	home := fx.b.conn.Keys().Prefix("home")
	sendLater(t, fx.b, "p0", "p1")
	setStatus(t, fx.b, "work", broker.QueueActive)
	loseArrival, leased := remember(t, fx.b, "work"), hookAfter(t, fx.b, "txhead")
	var drainErr error
	hookAfter(t, fx.b, "arrive").lose = func() {
		loseArrival()
		fx.do(t, "HSET", home+"txl", "queue:work", fx.b.conn.Incarnation()+"|0|the earlier server")
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		leased.lose = cancel
		drainErr = fx.b.transmitter.Drain(ctx, home, func(string) bool { return true })
	}
	fx.arrives(t)
	if drainErr == nil {
		t.Error("no drain was cancelled")
	}
	wantReady(t, fx.b, "the run is sent again", "work", "[p0 p1]")
}

func TestASourceThatLosesTheEndOfARunWhileItArrives(t *testing.T) {
	fx, h := inARun(t)
	c := begin(t, fx.b)
	lose := remember(t, fx.b, "home")
	say(t, fx.b, c, "n0")
	h.lose = lose
	fx.arrives(t)
	if h.lose != nil {
		t.Fatal("nothing went to work")
	}
	wantReady(t, fx.b, "what it has still is known by its numbers", "work", "[m0 m1 m2 m3 m4 m5 n0]")
	wantEvents(t, fx.b, "home", "transmission_repeats", "target", "//t/Work")
	wantEvents(t, fx.b, "work", "sequence_repeated", "message_id", "m0", "m1", "m2", "m3", "m4", "m5")
	say(t, fx.b, c, "n0 anew", "n1")
	fx.arrives(t)
	wantReady(t, fx.b, "it goes on", "work", "[m0 m1 m2 m3 m4 m5 n0 n1]")
}

// What is dropped at the source while the answers of its run were lost may have arrived as the last of it.
func TestARunIsKnownThoughItsLastIsNotWantedAnyMore(t *testing.T) {
	fx, _ := inARun(t)
	c := begin(t, fx.b)
	say(t, fx.b, c, "n0")
	lose := remember(t, fx.b, "home")
	fx.arrives(t)
	lose()
	endConversation(t, fx.b, c, 7)
	fx.arrives(t)
	wantEvents(t, fx.b, "home", "transmission_repeats", "target")
	wantEvents(t, fx.b, "work", "sequence_repeated", "message_id")
}
