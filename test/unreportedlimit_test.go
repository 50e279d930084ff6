package test

import (
	"errors"
	"strings"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// withoutMaxMemory returns the URL of a proxy whose INFO memory has only used_memory, as that of Redis Cloud has no maxmemory.
func withoutMaxMemory(t *testing.T, options string) func(*redistest.Server) string {
	return func(server *redistest.Server) string {
		proxy, direct := redistest.NewProxy(t, server.Addr()), server.Client(t)
		proxy.Rewrite(func(words []string) {
			if len(words) == 2 && strings.EqualFold(words[0], "INFO") && words[1] == "memory" {
				words[0], words[1] = "ECHO", "used_memory:"+direct.InfoMap(t.Context(), "memory").Val()["Memory"]["used_memory"]+"\r\n"
			}
		})
		return proxy.URL() + options
	}
}

func TestAStatedLimitGivesPluginsAShare(t *testing.T) {
	t.Parallel()
	h := habits["EffectPutState"]
	h.url = withoutMaxMemory(t, "?maxmemory=32MiB")
	startCrowdedRedis(t, h).awaitStop()
}

func TestAnUnreportedLimitIsLearnedWhenRedisIsFull(t *testing.T) {
	tier.Slow(t) // a host that knows no limit looks every 10 s
	t.Parallel()
	h := habits["EffectSendTo in large messages"]
	h.url = withoutMaxMemory(t, "")
	r := startCrowdedRedis(t, h)
	actual := r.limit
	r.limit *= 2 // it passes the real one once
	r.await("a host measures the plugins", func() bool { return r.rdb.Exists(t.Context(), "{default}:memory_watcher").Val() == 1 })
	limit := func() int64 { return must(r.ServerMemory(t.Context()))[0].Limit }
	must(r.Purge(t.Context(), "shared"))
	r.limit = actual
	r.awaitStop()
	r.stopHost()
	if learned := limit(); learned < actual*9/10 || learned > actual*3/2 {
		t.Errorf("with room again, the limit of %d is taken for %d", actual, learned)
	}
	r.setLimit(4 * actual)
	for r.used() < 2*actual {
		must(r.Send(t.Context(), "shared", broker.Outgoing{Body: largeValue}))
	}
	if learned := limit(); learned != 0 {
		t.Errorf("far above the old limit, it is still %d", learned)
	}
}

func TestAStatedLimitNeedsAUnitAndYieldsToAReportedOne(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	for _, size := range []string{"", "250", "0MiB", "1.5GiB", "1GB", "-1GiB", "99999999999GiB"} {
		_, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: server.URL() + "?maxmemory=" + size})
		if !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), "maxmemory=250MiB") {
			t.Errorf("%q gives %v", size, err)
		}
	}
	options := redisbroker.Options{URL: server.URL() + "?maxmemory=2GiB&sharded=false"}
	for setting, want := range map[string]int64{"0": 2 << 30, "1gb": 1 << 30} {
		check(server.Client(t).ConfigSet(t.Context(), "maxmemory", setting).Err())
		if got := must(redisbroker.Inspect(t.Context(), options)).MaxMemory; got != want {
			t.Errorf("with maxmemory %s, doctor sees %d", setting, got)
		}
	}
}
