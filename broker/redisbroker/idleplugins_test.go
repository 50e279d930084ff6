package redisbroker_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func withTemplate(maxDelivery int) broker.Definitions {
	q := broker.DefaultQueue("", false)
	q.MaxSize, q.MaxDelivery = 1<<20, maxDelivery
	return broker.Definitions{
		Queues:          []broker.QueueSettings{broker.DefaultQueue("work", false)},
		PluginTemplates: []broker.PluginTemplate{{Name: "t-*", MaxPlugins: 1000, ModuleBytes: 1, Queue: q}},
	}
}

func (n sharedNamespace) createPlugin(b *redisbroker.Broker, name string) error {
	return b.TemplatePlugins().Create(n.t.Context(), model.Deployment{Plugin: name}, model.Deployment{Plugin: name, Own: &model.OwnValues{Stamp: "1"}})
}

func (n sharedNamespace) metaKey(queue string) string { return "{" + n.name + "/" + queue + "}:meta" }

func (n sharedNamespace) maxDeliveryOf(queue string) string {
	return n.db.HGet(n.t.Context(), n.metaKey(queue), "maxdel").Val()
}

// An entry that cannot be parsed shows who reads the whole catalog.
func TestAClientReadsOnlyTheChangesWhileItHasThemAll(t *testing.T) {
	t.Parallel()
	n, ctx := newSharedNamespace(t), t.Context()
	writer, reader, entities := n.open(redisbroker.Options{}), n.open(redisbroker.Options{}), "{"+n.name+"}:entities"
	n.apply(writer, withTemplate(3))
	n.check(reader.TemplatePlugins().Refresh(ctx))
	n.check(n.db.HSet(ctx, entities, "q/damaged", "{").Err())
	for i := range 5 {
		n.check(n.createPlugin(writer, fmt.Sprint("t-", i)))
	}
	if names, err := reader.TemplatePlugins().Names(ctx); err != nil || len(names) != 5 {
		t.Fatalf("got %v, %v", names, err)
	}
	n.check(n.createPlugin(writer, "t-5"))
	n.check(n.db.Del(ctx, entities+":changes").Err())
	if err := reader.TemplatePlugins().Refresh(ctx); !errors.Is(err, broker.ErrCorrupt) {
		t.Errorf("got %v, want a full read", err)
	}
	n.check(n.db.HDel(ctx, entities, "q/damaged").Err())
	if names, err := reader.TemplatePlugins().Names(ctx); err != nil || len(names) != 6 {
		t.Errorf("got %v, %v", names, err)
	}
}

func TestAnApplyConfiguresOnlyThePluginsThatItReaches(t *testing.T) {
	t.Parallel()
	n := newSharedNamespace(t)
	b, defs := n.open(redisbroker.Options{}), withTemplate(3)
	n.apply(b, defs)
	n.check(errors.Join(n.createPlugin(b, "t-a"), n.createPlugin(b, "t-b")))
	wantConfigured := func(want ...string) {
		t.Helper()
		queues := []string{"t-a", "t-b", "work"}
		for _, queue := range queues {
			n.check(n.db.HSet(t.Context(), n.metaKey(queue), "maxdel", 99).Err())
		}
		n.apply(b, defs)
		if got := slices.DeleteFunc(queues, func(queue string) bool { return n.maxDeliveryOf(queue) == "99" }); !slices.Equal(got, want) {
			t.Errorf("it has configured %v, want %v", got, want)
		}
	}
	wantConfigured("work")
	defs.Services = []broker.Service{{Name: "B", Queue: "t-b"}}
	wantConfigured("t-b", "work")
	defs.Priorities = []broker.PriorityRule{{Name: "all", Level: 7}}
	wantConfigured("t-a", "t-b", "work")
	defs.PluginTemplates[0].Queue.MaxDelivery = 4
	wantConfigured("t-a", "t-b", "work")
}

func TestMaintenanceReachesIdlePlugins(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	n := newSharedNamespace(t)
	host := n.open(redisbroker.Options{})
	n.apply(n.open(redisbroker.Options{}), withTemplate(3))
	maintainUntil := func(what, queue, maxDelivery string) {
		t.Helper()
		redistest.Eventually(t, what, func() bool {
			_, err := host.Maintain(t.Context())
			n.check(err)
			return n.maxDeliveryOf(queue) == maxDelivery
		})
	}
	maintainUntil("a first pass", "t-a", "")
	n.wantInterruption(n.createPlugin(n.interrupted(), "t-a"))
	maintainUntil("an interrupted creation to be completed", "t-a", "3")
	n.check(n.db.Del(t.Context(), n.metaKey("t-a")).Err())
	maintainUntil("a loss without a notification to be found", "t-a", "3")
	_, err := n.interrupted().Apply(t.Context(), withTemplate(4), false)
	n.wantInterruption(err)
	maintainUntil("an interrupted change of the template to be completed", "t-a", "4")
}
