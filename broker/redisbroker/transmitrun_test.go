package redisbroker

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/transmit"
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
				if _, err := b.dialogs.Work(ctx, "a", broker.Effect{Kind: broker.EffectSendTo, Queue: "q", Message: withID(id)}); err != nil {
					t.Fatal(err)
				}
			}
			setStatus(t, b, "q", broker.QueueActive)
			setStatus(t, b, "b", broker.QueueActive)
			p.CutReply(redistest.Nth(cut+1, redistest.Command("EVALSHA")))
			redistest.Eventually(t, "all is transmitted", func() bool {
				_, err := b.transmitAll(ctx, b.conn.Keys().Prefix("a"), &broker.MaintenanceReport{})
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

// behindRun has lose happen behind the next run that goes from home to work, before home hears of it.
type behindRun struct {
	client *Broker
	lose   func()
}

func (h *behindRun) DialHook(next redis.DialHook) redis.DialHook { return next }

func (h *behindRun) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if a := cmd.Args(); h.lose != nil && err == nil && a[0] == "evalsha" && a[1] == h.client.conn.DigestOf("arrive") {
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
	if err := fx.b.conn.Redis().ScriptLoad(t.Context(), fx.b.conn.TextOf("arrive")).Err(); err != nil {
		t.Fatal(err)
	}
	h := &behindRun{client: fx.b}
	fx.b.conn.Redis().AddHook(h)
	return fx, h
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
