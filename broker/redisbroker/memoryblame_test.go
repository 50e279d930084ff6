package redisbroker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/inspect"
	"parley/internal/model"
)

// newRigWithPlugin has the plugin t-a of a template, beside those queues.
func newRigWithPlugin(t *testing.T, queues ...broker.QueueSettings) *rig {
	x, own := newRig(t, nil), broker.DefaultQueue("", false)
	own.MaxSize = 1 << 20
	applyDefinitions(t, x.b, broker.Definitions{Queues: queues, PluginTemplates: []broker.PluginTemplate{{Name: "t-*", MaxPlugins: 1, ModuleBytes: 1, Queue: own}}})
	x.ok(x.b.TemplatePlugins().Create(t.Context(), model.Deployment{Plugin: "t-a"}, model.Deployment{Plugin: "t-a", Own: &model.OwnValues{Stamp: "1"}}))
	return x
}

// settleNext settles up to that many messages of a queue, each as the function says.
func (x *rig) settleNext(queue string, count int, settlement func(m *broker.Message) model.Settlement) (settled int) {
	got, err := x.b.Receive(x.t.Context(), queue, model.ReceiveOptions{Max: count, Top: 1})
	x.ok(err)
	for _, d := range got {
		s := settlement(&d.Unit.Messages[0])
		s.Unit = d.Unit
		_, err = x.b.Settle(x.t.Context(), queue, d.Token, s)
		x.ok(err)
	}
	return len(got)
}

func TestLargeMessagesAmongManySmallOnesAreAttributed(t *testing.T) {
	t.Parallel()
	const large, size, smallForEach = 20, 200_000, 450
	rejecting := broker.DefaultQueue("shared", false)
	rejecting.ForwardTo = "disabled"
	for name, c := range map[string]struct {
		queue broker.QueueSettings
		delay time.Duration
	}{
		"ready":              {broker.DefaultQueue("shared", false), 0},
		"delayed":            {broker.DefaultQueue("shared", false), time.Hour},
		"delayed at a topic": {broker.DefaultTopic("shared"), time.Hour},
		"dead letters":       {rejecting, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newRigWithPlugin(t, c.queue, broker.DefaultQueue("disabled", false))
			x.ok(x.b.SetStatus(t.Context(), "disabled", broker.QueueDisabled))
			for range large {
				_, err := x.b.Send(t.Context(), "shared", slices.Repeat([]broker.Outgoing{{Delay: c.delay}}, smallForEach)...)
				x.ok(err)
			}
			_, err := x.b.Send(t.Context(), "t-a", make([]broker.Outgoing, large)...)
			x.ok(err)
			x.settleNext("t-a", large, func(*broker.Message) model.Settlement {
				send := model.Effect{Kind: model.EffectSendTo, Queue: "shared", Message: broker.Outgoing{Body: make([]byte, size), Delay: c.delay}}
				return model.Settlement{Verdict: model.VerdictCommit, Effects: []model.Effect{send}}
			})
			usage := x.usageOf("shared")
			if got := usage.BySender["t-a"]; got < large*size*4/5 || got > large*size*5/4 || usage.Backlog+usage.DeadLetters < got {
				t.Errorf("with %d bytes of t-a, the queue has %+v", large*size, usage)
			}
		})
	}
}

func (x *rig) usageOf(queue string) inspect.Usage {
	all, err := x.b.queueViews.Usage(x.t.Context(), inspect.QuickSample)
	x.ok(err)
	return all[slices.IndexFunc(all, func(u inspect.Usage) bool { return u.Queue == queue })]
}

func TestLargeStateAmongManySmallSessionsIsAttributed(t *testing.T) {
	t.Parallel()
	const large, size = 3, 500_000
	x := newRigWithPlugin(t, broker.DefaultQueue("shared", false))
	pipe, prefix := x.b.conn.Redis().Pipeline(), x.b.conn.Keys().Prefix("shared")
	for i := range 9000 {
		pipe.HSet(t.Context(), fmt.Sprint(prefix, "st:s:other-", i), "cart", "")
	}
	for i := range large {
		pipe.HSet(t.Context(), fmt.Sprint(prefix, "st:s:t-a:", i), "cart", make([]byte, size))
	}
	_, err := pipe.Exec(t.Context())
	x.ok(err)
	if got := x.usageOf("shared").BySender["t-a"]; got < large*size || got > large*size*5/4 {
		t.Errorf("%d bytes are attributed to t-a, want %d", got, large*size)
	}
}

func TestQueueMemoryCountsTheNodesThatDeferredMessagesKeep(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	batch := slices.Repeat([]broker.Outgoing{{Body: make([]byte, 150)}}, 20)
	batch[0].Type = "later"
	for range 100 {
		_, err := x.b.Send(t.Context(), "q", batch...)
		x.ok(err)
	}
	check := func(when string) {
		stored, err := x.b.conn.Redis().MemoryUsage(t.Context(), x.b.conn.Keys().Prefix("q")+"s:5", 0).Result()
		x.ok(err)
		if estimate := x.memory("q").Backlog; estimate < stored*2/3 || estimate > stored*4/3 {
			t.Errorf("%s, the stream takes %d bytes, and queue memory finds %d", when, stored, estimate)
		}
	}
	check("with all messages")
	deferSome := func(m *broker.Message) model.Settlement {
		if m.Type == "later" {
			return model.Settlement{Verdict: model.VerdictDefer}
		}
		return model.Settlement{Verdict: model.VerdictCommit}
	}
	for x.settleNext("q", 100, deferSome) > 0 {
	}
	check("with one in 20")
}

func TestAPluginStaysWhileSomethingForwardsToIt(t *testing.T) {
	t.Parallel()
	subscription, queue, ofDead := broker.DefaultSubscription("news", "a"), broker.DefaultQueue("old", false), broker.DefaultQueue("old", false)
	subscription.ForwardTo, queue.ForwardTo, ofDead.ForwardDeadTo = "t-a", "t-a", "t-a"
	for _, forward := range []broker.QueueSettings{subscription, queue, ofDead} {
		x := newRigWithPlugin(t, broker.DefaultTopic("news"))
		applyDefinitions(t, x.b, broker.Definitions{Queues: []broker.QueueSettings{forward}})
		if err := x.b.TemplatePlugins().CheckRemoval(t.Context(), "t-a"); !errors.Is(err, broker.ErrInUse) || !strings.Contains(err.Error(), forward.Name) {
			t.Errorf("with a forward from %s, the check gives %v", forward.Name, err)
		}
		forward.ForwardTo, forward.ForwardDeadTo = "", ""
		applyDefinitions(t, x.b, broker.Definitions{Queues: []broker.QueueSettings{forward}})
		x.ok(x.b.TemplatePlugins().CheckRemoval(t.Context(), "t-a"))
	}
}
