package deploy

import (
	"bytes"
	"strconv"
	"testing"

	"parley/broker/redisbroker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestAHoldThatRedisLostComesBack(t *testing.T) {
	t.Parallel()
	ctx, redis := t.Context(), redistest.Start(t, redistest.Persistent())
	b, err := redisbroker.Open(ctx, redisbroker.Options{URL: redis.URL()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	plugin := manage(t, b, b).queues["a"]
	written := redis.Written(t)
	if err := plugin.pinned.Hold(ctx, plugin.source.Digest); err != nil {
		t.Fatal(err)
	}
	redis.Lose(t, written)
	redistest.Eventually(t, "the hold and its module", func() bool {
		held, _ := b.HeldVersions(ctx)
		_, err := b.Module(ctx, plugin.source.Digest)
		return len(held) == 1 && err == nil
	})
}

func TestRenewingTheHoldOfAnEarlierVersionKeepsItsDetails(t *testing.T) {
	t.Parallel()
	ctx, b := t.Context(), embedded(t)
	digest, err := b.StoreModule(ctx, handlerModule("earlier"))
	if err == nil {
		version := model.DeployedVersion{Digest: digest, Bytes: 7}
		err = b.HoldVersion(ctx, model.HeldVersion{DeployedVersion: version, Plugin: "a", Queue: "a"})
	}
	if err == nil {
		err = manage(t, b, b).queues["a"].pinned.Hold(ctx, digest)
	}
	if held, _ := b.HeldVersions(ctx); err != nil || len(held) != 1 || held[0].Bytes != 7 {
		t.Errorf("held: %+v, %v", held, err)
	}
}

// loadEarlier loads a version of a plugin as a pinned workflow does.
func loadEarlier(t *testing.T, b *redisbroker.Broker, plugin *pluginState, code []byte) host.Runner {
	t.Helper()
	digest, err := b.StoreModule(t.Context(), code)
	if err != nil {
		t.Fatal(err)
	}
	runner, err := plugin.pinned.Load(t.Context(), digest)
	if err != nil {
		t.Fatal(err)
	}
	return runner
}

func TestManySmallPinnedVersionsStayLoaded(t *testing.T) {
	t.Parallel()
	b := embedded(t)
	plugin := manage(t, b, b).queues["a"]
	first := loadEarlier(t, b, plugin, handlerModule("first"))
	for i := range 30 {
		loadEarlier(t, b, plugin, handlerModule(strconv.Itoa(i)))
	}
	if loadEarlier(t, b, plugin, handlerModule("first")) != first {
		t.Error("the first version was loaded again")
	}
}

func TestPinnedVersionsOfAllPluginsShareHalfOfTheBudget(t *testing.T) {
	t.Parallel()
	b, budget := embedded(t), guest.NewBudget(2<<30)
	mgr := manage(t, b, b, func(o *guest.Options) { o.Budget, o.Limits.Memory = budget, 512<<20 })
	load := func(plugin, version string) host.Runner { // with 300 MiB of memory, which it never touches
		code := bytes.Replace(handlerModule(version), []byte("\x05\x03\x01\x00\x01"), []byte("\x05\x04\x01\x00\xc0\x25"), 1)
		return loadEarlier(t, b, mgr.queues[plugin], code)
	}
	onlyOfB, used, unused := load("b", "b1"), load("a", "a1"), load("a", "a2")
	load("a", "a1")
	load("a", "a3")
	load("a", "a4")
	if load("b", "b1") != onlyOfB || load("a", "a1") != used || load("a", "a2") == unused {
		t.Error("want only the least recently used version of a to be evicted")
	}
}
