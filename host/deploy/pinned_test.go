package deploy

import (
	"testing"

	"parley/broker"
	"parley/broker/redisbroker"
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
		version := broker.DeployedVersion{Digest: digest, Bytes: 7}
		err = b.HoldVersion(ctx, broker.HeldVersion{DeployedVersion: version, Plugin: "a", Queue: "a"})
	}
	if err == nil {
		err = manage(t, b, b).queues["a"].pinned.Hold(ctx, digest)
	}
	if held, _ := b.HeldVersions(ctx); err != nil || len(held) != 1 || held[0].Bytes != 7 {
		t.Errorf("held: %+v, %v", held, err)
	}
}
