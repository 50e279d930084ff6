package cli

import (
	"testing"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestMetricsShowWhetherRedisIsUp(t *testing.T) {
	tier.Slow(t)
	t.Parallel() // metrics are cached for 5 s
	server := redistest.Start(t)
	p := cli{t, server.URL(), "shop"}.start("serve", "-f", writeFile(t, "f.yaml", "host: {http: '127.0.0.1:0'}\nqueues: [{name: q}]\n"))
	p.ready()
	url := httpOf(t, p) + "/metrics"
	await := func(up string) (text string) {
		t.Helper()
		redistest.Eventually(t, "parley_redis_up to be "+up, func() bool {
			_, text = page(t, url)
			return metricLine(text, "parley_redis_up", "") == up
		})
		return text
	}
	await("1")
	server.Kill(t)
	if hosts := metricLine(await("0"), "parley_hosts", ""); hosts != "" {
		t.Errorf("parley_hosts is %s although it cannot be known", hosts)
	}
	server.Restart(t)
	await("1")
	if err := server.Client(t).ConfigSet(t.Context(), "min-replicas-to-write", "1").Err(); err != nil {
		t.Fatal(err)
	}
	await("0")
}
