package server

import (
	"errors"
	"fmt"
	"testing"

	"parley/admin"
	"parley/broker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

// sharedNamespace has hosts and applies, each with a file of its own.
type sharedNamespace struct {
	t      *testing.T
	server *redistest.Server
	redis  client.Options
	client *client.Client
}

func newSharedNamespace(t *testing.T) *sharedNamespace {
	t.Parallel()
	n := &sharedNamespace{t: t, server: redistest.Borrow(t)}
	n.redis = client.Options{URL: n.server.URL()}
	var err error
	n.client, err = client.Open(t.Context(), n.redis)
	noError(t, err)
	t.Cleanup(func() { noError(t, n.client.Close()) })
	return n
}

func (n *sharedNamespace) serve(yaml string) *reloadRig {
	n.t.Helper()
	return newReloadRig(n.t).start(yaml, Options{Redis: n.redis})
}

// apply prunes too.
func (n *sharedNamespace) apply(yaml string) {
	n.t.Helper()
	noError(n.t, n.tryApply(yaml))
}

func (n *sharedNamespace) tryApply(yaml string) error {
	n.t.Helper()
	f, err := config.Parse("applied.yaml", []byte(yaml))
	noError(n.t, err)
	a := admin.New(n.client)
	defs, err := f.Resolve(n.t.Context(), inclient.Store(a.Client()))
	noError(n.t, err)
	defs.Origin.Prune, defs.Origin.Relayed = true, true
	plan, err := a.PlanApply(n.t.Context(), defs)
	if err == nil {
		_, err = a.Apply(n.t.Context(), plan)
	}
	return err
}

// settings are zero if the queue does not exist.
func (n *sharedNamespace) settings(name string) (q broker.QueueSettings) {
	n.t.Helper()
	known, err := inclient.Store(n.client).Defined(n.t.Context())
	noError(n.t, err)
	for _, defined := range known.Queues {
		if defined.Name == name {
			q = defined
		}
	}
	return q
}

func (n *sharedNamespace) wantDeliveries(when string, want int) {
	n.t.Helper()
	if got := n.settings("q").MaxDelivery; got != want {
		n.t.Errorf("%s, max_delivery_count is %d, want %d", when, got, want)
	}
}

// loseAll empties Redis, and has a host restore what it can.
func (n *sharedNamespace) loseAll(x *reloadRig) {
	n.t.Helper()
	noError(n.t, n.server.Client(n.t).FlushAll(n.t.Context()).Err())
	noError(n.t, x.broker.Restore(n.t.Context()))
}

func deliveries(count int) string {
	return fmt.Sprintf("queues: [{name: q, max_delivery_count: %d}]\n", count)
}

func TestAnEarlierFileDoesNotUndoThatOfALiveHost(t *testing.T) {
	n := newSharedNamespace(t)
	n.serve(deliveries(1)).stop()
	newer := n.serve(deliveries(2))
	stale := n.serve(deliveries(1))
	n.wantDeliveries("after a start with the earlier file", 2)
	if stale.logged("this file has earlier ones") != 1 {
		t.Error("the host does not say what it has left")
	}
	stale.must(stale.reloadWith(deliveries(1) + "plugins: [{name: p, queue: q, source: m.wasm}]"))
	n.wantDeliveries("after a reload that changes no definition", 2)
	newer.stop()
	n.loseAll(stale)
	n.wantDeliveries("after a restore by the host with the earlier file", 2)
}

func TestASecondFileDoesNotResetAQueueUntilItHasTakenItOver(t *testing.T) {
	n := newSharedNamespace(t)
	n.apply("name: shop\n" + deliveries(3))
	if err := n.tryApply("name: billing\nqueues: [{name: q, max_size: 16MiB}]"); !errors.Is(err, broker.ErrInUse) {
		t.Errorf("the second file: %v", err)
	}
	n.wantDeliveries("after the second file", 3)
	n.apply("name: billing\n" + deliveries(3))
	n.apply("name: billing\n" + deliveries(4))
	n.wantDeliveries("after the move", 4)
}

func TestFilesThatShareAQueueDoNotUndoEachOther(t *testing.T) {
	n := newSharedNamespace(t)
	n.apply("name: shop\n" + deliveries(3))
	n.apply("name: billing\n" + deliveries(3))
	n.apply("name: shop\n" + deliveries(4))
	for _, count := range []int{3, 5} {
		if err := n.tryApply("name: billing\n" + deliveries(count)); !errors.Is(err, broker.ErrInUse) {
			t.Errorf("a file that has not seen the change, with %d: %v", count, err)
		}
	}
	x := n.serve("name: billing\n" + deliveries(5))
	n.wantDeliveries("after its host has started", 4)
	if x.logged("as the file named shop set it") != 1 {
		t.Error("the host does not say what it has left")
	}
	n.loseAll(x)
	n.wantDeliveries("after its host has restored", 4)
	x.stop()
	n.apply("name: billing\n" + deliveries(4))
	n.apply("name: billing\nqueues: [{name: q}]")
	n.wantDeliveries("after one of them only names it", 4)
	n.apply("name: shop\nqueues: [{name: q}]")
	n.wantDeliveries("after both only name it", broker.DefaultQueue("q", false).MaxDelivery)
}

func TestASecondFileDoesNotTakeOverASchedule(t *testing.T) {
	n := newSharedNamespace(t)
	const file = "name: %s\nqueues: [{name: %[1]s}]\nschedules: [{name: nightly, cron: '@daily', queue: %[1]s}]"
	n.apply(fmt.Sprintf(file, "shop"))
	if err := n.tryApply(fmt.Sprintf(file, "billing")); !errors.Is(err, broker.ErrInUse) {
		t.Errorf("the second file: %v", err)
	}
}

func TestAnEarlierFileDoesNotUndoAnApply(t *testing.T) {
	n := newSharedNamespace(t)
	const first = "name: shop\nqueues: [{name: q, max_delivery_count: 1}, {name: pruned}]"
	n.serve(first).stop()
	n.apply("name: shop\n" + deliveries(2))
	n.serve(first).stop()
	if n.wantDeliveries("after a start with the earlier file", 2); n.settings("pruned").Name != "" {
		t.Error("a pruned queue is back")
	}
	n.apply(first)
	n.wantDeliveries("after an apply of the earlier file", 1)
	n.serve("name: shop\n" + deliveries(2)).stop()
	n.wantDeliveries("after a start with the file that was rolled back", 1)
	n.serve("name: shop\n" + deliveries(3)).stop()
	n.wantDeliveries("after a start with a new file", 3)
}

func TestALoneHostAndAReloadGoBackToAnEarlierFile(t *testing.T) {
	n := newSharedNamespace(t)
	n.apply("name: shop\n" + deliveries(1))
	n.apply("name: billing\nqueues: [{name: q}, {name: invoices}]") // has no opinion on q
	for _, count := range []int{2, 1, 2, 1} {
		n.serve("name: shop\n" + deliveries(count)).stop()
		n.wantDeliveries("after a start", count)
	}
	n.serve("name: shop\n" + deliveries(1))
	x := n.serve("name: shop\n" + deliveries(2))
	n.wantDeliveries("after a start beside a host that went back", 2)
	n.serve("name: shop\n" + deliveries(2))
	x.must(x.reloadWith("name: shop\n" + deliveries(1)))
	n.wantDeliveries("after a reload", 1)
}

func TestOnlyTheLastHundredFilesAreRemembered(t *testing.T) {
	n := newSharedNamespace(t)
	for count := 1; count <= 101; count++ {
		n.apply("name: shop\n" + deliveries(count))
	}
	n.serve("name: shop\n" + deliveries(2)).stop()
	n.wantDeliveries("after a start with the oldest that is remembered", 101)
	n.serve("name: shop\n" + deliveries(1)).stop()
	n.wantDeliveries("after a start with a forgotten one", 1)
}

func TestAnEntryWithOnlyANameChangesNothing(t *testing.T) {
	n := newSharedNamespace(t)
	const namer = "name: namer\nrevision: 5\nqueues: [{name: q}]\ntopics: [{name: t, subscriptions: [{name: s}, {name: own}]}]"
	const topic = "topics: [{name: t, max_message_size: 1MiB, subscriptions: [{name: s, rules: []}]}]\n"
	n.apply("name: owner\n" + topic)
	n.serve(namer).stop()
	n.apply("name: owner\n" + topic + deliveries(3)) // the namer has created q, but its revision protects nothing
	x := n.serve(namer)
	check := func(when string) {
		t.Helper()
		n.wantDeliveries(when, 3)
		s, own := n.settings("t/Subscriptions/s"), n.settings("t/Subscriptions/own")
		if n.settings("t").MaxMessageSize != 1<<20 || own.MaxMessageSize != 1<<20 || len(s.Subscription.Rules) != 0 {
			t.Errorf("%s, the topic has %+v, %+v and %+v", when, n.settings("t"), s, own)
		}
	}
	check("after a start")
	n.loseAll(x)
	check("after a restore")
	x.stop()
	n.apply(namer)
	check("after an apply")
	n.apply("name: owner\nqueues: [{name: q}]\n" + topic)
	n.wantDeliveries("after the owner has removed its setting", broker.DefaultQueue("q", false).MaxDelivery)
}

func TestAQueueThatNobodyConfiguredGetsTheDefaultsOfAService(t *testing.T) {
	n := newSharedNamespace(t)
	n.apply("name: a\nqueues: [{name: q}]")
	n.apply("name: b\nqueues: [{name: q}]\nservices: [{name: S, queue: q}]")
	if diff := broker.Altered(n.settings("q"), broker.DefaultQueue("q", true)); diff != "" {
		t.Error(diff)
	}
}
