package redisbroker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/inspect"
	"parley/internal/model"
)

func TestMemoryIsAttributedToThePluginsThatCausedIt(t *testing.T) {
	t.Parallel()
	x, own, unique, flows := newRig(t, nil), broker.DefaultQueue("", false), broker.DefaultQueue("unique", false), broker.DefaultQueue("flows", false)
	own.MaxSize, unique.DetectDuplicates, flows.Jobs, flows.OnDeadLetter = 1<<20, true, broker.DefaultJobs(), "park"
	applyDefinitions(t, x.b, broker.Definitions{
		Queues:          []broker.QueueSettings{broker.DefaultQueue("results", false), broker.DefaultQueue("carts", false), unique, flows},
		PluginTemplates: []broker.PluginTemplate{{Name: "t-*", MaxPlugins: 2, ModuleBytes: 1, Queue: own}},
	})
	commit := func(queue string, effects ...model.Effect) {
		got, err := x.b.Receive(t.Context(), queue, model.ReceiveOptions{Max: 1, Top: 1})
		x.ok(err)
		_, err = x.b.Settle(t.Context(), queue, got[0].Token, model.Settlement{Unit: got[0].Unit, Verdict: model.VerdictCommit, Effects: effects})
		x.ok(err)
	}
	send := func(plugin, queue string, count, size int) {
		for i := range count {
			_, err := x.b.Send(t.Context(), plugin, broker.Outgoing{})
			x.ok(err)
			out := broker.Outgoing{MessageID: fmt.Sprint(i), Body: make([]byte, size)}
			if queue == "carts" {
				out.SessionID = out.MessageID
			}
			commit(plugin, model.Effect{Kind: model.EffectSendTo, Queue: queue, Message: out})
		}
	}
	for _, name := range []string{"t-good", "t-bad"} {
		x.ok(x.b.TemplatePlugins().Create(t.Context(), model.Deployment{Plugin: name}, model.Deployment{Plugin: name, Own: &model.OwnValues{Stamp: "1"}}))
	}
	send("t-good", "results", 12, 200_000) // more than one sample may read
	send("t-bad", "results", 48, 200_000)
	for _, queue := range []string{"unique", "carts", "flows"} {
		send("t-bad", queue, 10, 0)
	}
	page := make([]byte, 10_000)
	workflows, err := x.b.Receive(t.Context(), "flows", model.ReceiveOptions{Max: 10, Top: 1})
	x.ok(err)
	for _, d := range workflows {
		commit("unique")
		commit("carts", model.Effect{Kind: model.EffectPutState, Key: "cart", Value: page})
		waits := model.Effect{Kind: model.EffectJournal, Queue: "flows", Journal: &model.JournalCommit{Page: page, Pages: 1, Bytes: len(page), Position: "a", WaitsFor: "a signal"}}
		_, err = x.b.Settle(t.Context(), "flows", d.Token, model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit, Effects: []model.Effect{waits}})
		x.ok(err)
	}
	all, err := x.b.queueViews.Usage(t.Context(), inspect.QuickSample)
	x.ok(err)
	for queue, want := range map[string]int64{"results": 48 * 200_000, "unique": 1200, "carts": 100_000, "flows": 100_000} {
		got := all[slices.IndexFunc(all, func(u inspect.Usage) bool { return u.Queue == queue })].BySender
		if got["t-bad"] < want*2/3 || got["t-bad"] > want*4/3 || got["t-good"] > want/2 {
			t.Errorf("%s is attributed as %v, want about %d bytes to t-bad", queue, got, want)
		}
	}
}

func TestQueueMemoryHasDelayedMessagesOfMixedSizes(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for i := range 330 {
		out := broker.Outgoing{Delay: time.Hour + time.Duration(i)*time.Second}
		if i < 30 {
			out.Body = make([]byte, 200_000)
		}
		_, err := x.b.Send(t.Context(), "q", out)
		x.ok(err)
	}
	if m := x.memory("q"); m.Backlog < 4_000_000 || m.Backlog > 8_000_000 {
		t.Errorf("with 6 MB of messages, the queue has %+v", m)
	}
}
