package test

import (
	"context"
	"io/fs"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
	"parley/plugins/examples"
)

const routersConfig = `
queues: [{name: hooks}, {name: triaged}]
topics:
  - name: github
    subscriptions:
      - {name: created, rules: [{name: r, sql: "body.action = 'created'"}]}
      - {name: ours, rules: [{name: r, sql: "body.repository.full_name LIKE 'octo-org/%'"}]}
      - {name: rest, rules: [{name: r, sql: "body.sender.login = 'Codertocat' AND (body.action IS NULL OR body.action <> 'created')"}]}
`

// BenchmarkBodyRules reports the rate at which three body rules route GitHub's webhooks of 12 KB, against the Go plugin github-triage, which
// reads the same three fields. Each is timed from the first send until all are routed. The target is 1.
func BenchmarkBodyRules(b *testing.B) {
	c, ctx := openAt(b, redistest.Start(b).URL()), b.Context()
	plugin := "plugins: [{name: triage, queue: hooks, capabilities: ['queue:triaged'], source: '" + must(filepath.Abs("../plugins/examples/github-triage")) + "'}]"
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: routersConfig + plugin})
	check(s.Start(ctx))
	defer func() { check(s.Shutdown(context.Background())) }()
	var hooks []broker.Outgoing
	for _, file := range must(fs.Glob(examples.Files, "github-triage/testdata/*.json")) {
		hooks = append(hooks, broker.Outgoing{Body: must(fs.ReadFile(examples.Files, file))})
	}
	rate := func(to string, outputs ...string) float64 {
		const times = 10
		began := time.Now()
		for batch := range slices.Chunk(slices.Repeat(hooks, times), 16) {
			must(inclient.Store(c).Send(ctx, to, batch...))
		}
		for n := (broker.Counts{Total: 1}); n.Total > n.DeadLetter; n = must(inclient.Store(c).Queue(ctx, to)).Counts {
			<-time.After(time.Millisecond)
		}
		took := time.Since(began)
		for _, output := range outputs {
			if must(inclient.Store(c).Purge(ctx, output)) == 0 {
				b.Fatalf("%s got nothing", output)
			}
		}
		return float64(times*len(hooks)) / took.Seconds()
	}
	var rates, ratios []float64
	for b.Loop() {
		byRules := rate("github", "github/Subscriptions/created", "github/Subscriptions/ours", "github/Subscriptions/rest")
		rates, ratios = append(rates, byRules), append(ratios, byRules/rate("hooks", "triaged", "hooks/$DeadLetterQueue"))
	}
	b.ReportMetric(slices.Sorted(slices.Values(rates))[len(rates)/2], "msgs/s")
	b.ReportMetric(slices.Sorted(slices.Values(ratios))[len(ratios)/2], "rules/plugin")
	b.ReportMetric(0, "ns/op")
}
