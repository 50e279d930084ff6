package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"parley/internal/testkit/compiled"
)

// BenchmarkHungry has 16 attempts ask for far more than a budget of 256 MiB, while a small Go plugin gets one message after another.
// It needs node and npm. Run it with -benchtime 1x.
func BenchmarkHungry(b *testing.B) {
	for _, c := range [][2]string{{"go", "heap"}, {"go", "file"}, {"ts", "heap"}, {"ts", "gunzip"}, {"ts", "recurse"}} {
		b.Run(c[0]+"-"+c[1], func(b *testing.B) { benchmarkHungry(b, c[0], c[1]) })
	}
}

func benchmarkHungry(b *testing.B, language, work string) {
	const attempts, budgetMiB = 16, 256
	r := newWaitingRig(b)
	finished, answered := make(chan struct{}, 10*attempts), make(chan struct{}, 10*attempts)
	api := http.NewServeMux()
	api.HandleFunc("/hungry", func(http.ResponseWriter, *http.Request) {
		<-time.After(300 * time.Millisecond) // the attempt holds its memory meanwhile
		finished <- struct{}{}
	})
	api.HandleFunc("/small", func(http.ResponseWriter, *http.Request) { answered <- struct{}{} })
	server := httptest.NewServer(api)
	b.Cleanup(server.Close)
	for name, folder := range map[string]string{"hungry": "hungry-" + language, "small": "hungry-go"} {
		buildModule(b, filepath.Join("testdata", folder), filepath.Join(r.dir, name+".wasm"))
	}
	host := r.serveFile(r.write("host.yaml", fmt.Sprintf(`host: {memory_budget: %dMiB, cache: %q}
queues: [{name: q}, {name: small}]
plugins:
  - {name: hungry, queue: q, source: hungry.wasm, max_queue_readers: %d, config: {url: '%[4]s/hungry', work: %[5]s}, capabilities: [clock, random, 'http:%[4]s']}
  - {name: small, queue: small, source: small.wasm, config: {url: '%[4]s/small'}, capabilities: [clock, random, 'http:%[4]s']}
`, budgetMiB, compiled.Dir(), attempts, server.URL, work)))
	timeout := time.After(time.Minute)
	askSmall := func() time.Duration {
		sent := time.Now()
		r.run("send", "small", "--body", "x")
		select {
		case <-answered:
		case <-timeout:
			b.Fatalf("%d attempts have finished; the host logged:\n%s", len(finished), host.Stderr)
		}
		return time.Since(sent)
	}
	askSmall() // its module may still be compiling
	r.run("send", "q", "--body", "x", "--count", strconv.Itoa(attempts))
	began, slowest := time.Now(), time.Duration(0)
	for len(finished) < attempts {
		slowest = max(slowest, askSmall())
		<-time.After(50 * time.Millisecond)
	}
	peak := memoryMiB(b, host, "status", "VmHWM")
	b.ReportMetric(peak, "peak-RSS-MiB")
	b.ReportMetric(float64(slowest.Milliseconds()), "ms-slowest-answer")
	b.ReportMetric(time.Since(began).Seconds(), "s-for-all")
	if peak > budgetMiB || slowest > time.Second {
		b.Errorf("the host used %.0f MiB of %d, and the small plugin took up to %v", peak, budgetMiB, slowest)
	}
}
