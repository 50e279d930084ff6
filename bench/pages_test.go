package main

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/bench/contenders"
	"parley/bench/measure"
)

const readmeBefore = "# Parley\n\n## Performance\n\nstale\n\n## Limits\n\nkept\n\n## More\n"

const densityOutput = `cpu: any
BenchmarkDensity/100-2   	       1	8e9 ns/op	         2.500 CPU-s-until-ready	        99.00 idle-RSS-MiB
BenchmarkDensity/1000         	       1	2e10 ns/op	        16.20 CPU-s-until-ready	       600.0 idle-RSS-MiB
BenchmarkDensity/one-busy-of-40-in-512MiB-2 	       1	9e9 ns/op	       300.0 peak-RSS-MiB	       100.0 peak-calls
PASS
`

// renderSaved runs -pages on a saved report, whose figures are 1,000 unless values has them. A negative one is left out.
func renderSaved(t *testing.T, values map[string]float64) (read func(path string) string, err error) {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	root := t.TempDir()
	must(os.MkdirAll(filepath.Join(root, "docs/operations"), 0o700))
	must(os.MkdirAll(filepath.Join(root, "docs/images"), 0o700))
	must(os.WriteFile(filepath.Join(root, "README.md"), []byte(readmeBefore), 0o600))
	o, err := parse([]string{"-pages", root, "-from", filepath.Join(root, "report.json"), "-nats-servers", programSaying(t, "nats-server: v2.9.1")})
	must(err)
	o.rows = rowsForEach(o.natsServers, o.rows)
	works, m := workloads(o, nil, nil), measured{rounds: 1}
	for _, work := range works {
		if value := cmp.Or(values[work.Name], 1000); value > 0 {
			m.results = append(m.results, measure.Result{Workload: work.Name, Kind: work.Kind, Value: value, Count: 600, Seconds: 2, RedisUS: 10, HostUS: 4})
		}
	}
	saved := build(o, "7.0.0", works, m)
	saved.Density = parseDensity(densityOutput)
	must(saveReport(o.from, saved))
	return func(path string) string {
		content, err := os.ReadFile(filepath.Join(root, path))
		must(err)
		return string(content)
	}, run(t.Context(), o, io.Discard, io.Discard)
}

func TestPagesShowTheSavedReport(t *testing.T) {
	read, err := renderSaved(t, map[string]float64{
		contenders.ParleyEndToEnd: 43_321, "jetstream-e2e-16:2.9.1": 2000, contenders.ParleyWorkflowLatencyAlways: 2500,
	})
	if err != nil {
		t.Fatal(err)
	}
	for path, wanted := range map[string][]string{
		"README.md": {"# Parley\n\n## Performance\n\n| Per second", "senders | 43,300 |", ".\n\n## Limits\n\nkept\n\n## More\n"},
		"docs/performance.md": {
			"---|\n| end to end, 16 senders | JetStream 2.9.1 | 2,000 per second | 1,000 per second |\n" +
				"| latency of one workflow, appendfsync always | DBOS | 1 ms | 2.5 ms |\n\n",
			"| 300 | 1,000 | 10 µs | 4 µs | 2.5 ms |",
			"| 100 | 2.5 s | 99 MiB |\n| 1,000 | 16 s | 600 MiB |",
		},
		"docs/operations/sizing.md":  {"| 20 µs | 50,000 |", "| 10 µs | 100,000 |", "34 masters", "7 cores", "About 680", "60 GB"},
		"docs/images/throughput.svg": {">43,300<"},
	} {
		for _, want := range wanted {
			if page := read(path); !strings.Contains(page, want) {
				t.Errorf("%s lacks %q:\n%s", path, want, page)
			}
		}
	}
}

func TestAPeerThatIsComparedWithItselfIsNoLoss(t *testing.T) {
	lost := comparison{Parley: "parley-go-pooled-failing-1", Against: "asynq-failing-1", Ours: 1, Theirs: 2, Ratios: []float64{0.5}}
	own := lost
	own.Parley, own.Against = "asynq-failing-1", "asynq-failing-0"
	if got := (report{Rows: []comparison{own, lost}}).losses(); len(got) != 1 || got[0].Parley != lost.Parley {
		t.Errorf("the losses are %+v, want only the plugin's", got)
	}
}

func TestPagesRejectAReportThatLacksAFigure(t *testing.T) {
	read, err := renderSaved(t, map[string]float64{contenders.RiverEmpty: -1})
	if err == nil || !strings.Contains(err.Error(), "no result of river-empty") || read("README.md") != readmeBefore {
		t.Errorf("error %v, README %q; want the workload named and nothing written", err, read("README.md"))
	}
}
