package cli

import (
	"fmt"
	"os"
	"testing"
	"time"

	"parley/internal/testkit/compiled"
)

// BenchmarkLargeModule deploys a Go plugin of at least 38 MB to a host with an empty cache, while another plugin works through a backlog. Run it with
// -benchtime 1x.
func BenchmarkLargeModule(b *testing.B) {
	large := compiled.PluginFile(b, "testdata/large")
	module, err := os.Stat(large)
	if err != nil || module.Size() < 38e6 {
		b.Fatalf("the module is missing or too small: %v, %v", module, err)
	}
	r := newWaitingRig(b)
	r.fill(50_000)
	host := r.serveFile(r.write("host.yaml", fmt.Sprintf(`
host: {cache: cache}
queues: [{name: large}]
plugins:
  - {name: p, queue: q, source: %[1]q, config: {url: "%[2]s/0"}, capabilities: ["http:%[2]s"]}
  - {name: large, queue: large, source: %[1]q}
`, compiled.PluginFile(b, "../../../bench/guests/call"), r.url)))
	for r.answered[0].Load() == 0 {
		<-time.After(waitingCall)
	}
	rateBefore, _ := r.rates()

	deploy, _, stderr := command(b, "plugin", "deploy", "large", "--file", large, "--allow")
	deployed := make(chan error, 1)
	go func() { deployed <- deploy.Run() }()
	began, callsBefore := time.Now(), r.answered[0].Load()
	calls, lastCall, longestGap := callsBefore, began, time.Duration(0)
	for len(deployed) == 0 {
		<-time.After(10 * time.Millisecond)
		longestGap = max(longestGap, time.Since(lastCall))
		if r.answered[0].Load() > calls {
			calls, lastCall = r.answered[0].Load(), time.Now()
		}
	}
	if err := <-deployed; err != nil {
		b.Fatal(err, stderr.String())
	}
	seconds, peak := time.Since(began).Seconds(), memoryMiB(b, host, "status", "VmHWM")
	rateDuring := float64(calls-callsBefore) / seconds
	b.ReportMetric(float64(module.Size())/1e6, "module-MB")
	b.ReportMetric(seconds, "s-deploy")
	b.ReportMetric(rateBefore, "calls/s-before")
	b.ReportMetric(rateDuring, "calls/s-during")
	b.ReportMetric(longestGap.Seconds(), "s-longest-gap")
	b.ReportMetric(peak, "peak-RSS-MiB")
	if peak >= 512 || rateDuring < 0.8*rateBefore {
		b.Errorf("the host used %.0f MiB, and the other plugin went from %.0f to %.0f calls/s", peak, rateBefore, rateDuring)
	}
}
