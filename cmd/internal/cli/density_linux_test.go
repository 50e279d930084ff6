package cli

import (
	"bytes"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/redistest"
)

// serveTypeScript starts a host with that many different TypeScript plugins and an empty cache. The first reads the queue q.
func (r *waitingRig) serveTypeScript(plugins int, hostKeys string) *exec.Cmd {
	const marker = "plugin-0000"
	// One build is patched for all. The name is in the table of source files, since the bytecode has a checksum.
	r.write(marker+".ts", `import { config } from "parley";
export default async () => { await (await fetch(config("url") ?? "")).text(); };`)
	r.write("handler.ts", `export { default } from "./`+marker+`";`)
	module, err := pluginbuild.Compile(r.b.Context(), r.dir)
	at := bytes.LastIndex(module, []byte(marker))
	if err != nil || at < 0 {
		r.b.Fatalf("the marker is at %d: %v", at, err)
	}
	var queues, entries strings.Builder
	for i := range plugins {
		name, queue, workers := fmt.Sprintf("plugin-%04d", i), "q", 100
		if copy(module[at:], name); i > 0 {
			queue, workers = name, 4
		}
		r.write(name+".wasm", string(module))
		fmt.Fprintf(&queues, "  - {name: %s}\n", queue)
		fmt.Fprintf(&entries, "  - {name: %s, queue: %s, source: %[1]s.wasm, max_queue_readers: %[3]d, config: {url: '%[4]s/0'}, capabilities: ['http:%[4]s']}\n",
			name, queue, workers, r.url)
	}
	return r.serveFile(r.write("host.yaml", fmt.Sprintf("host: {cache: cache, %s}\nqueues:\n%splugins:\n%s", hostKeys, &queues, &entries)))
}

// BenchmarkDensity measures a host with many TypeScript plugins. It needs node and npm. Run it with -benchtime 1x.
func BenchmarkDensity(b *testing.B) {
	for _, plugins := range []int{100, 1000} {
		b.Run(strconv.Itoa(plugins), func(b *testing.B) {
			r := newWaitingRig(b)
			host := r.serveTypeScript(plugins, "")
			r.run("send", fmt.Sprintf("plugin-%04d", plugins-1), "--body", "x") // modules of one size start in order
			redistest.Eventually(b, "the last plugin to run", func() bool { return r.answered[0].Load() > 0 })
			seconds := cpuTicks(b, host.Process.Pid) / 100
			<-time.After(waitingWindow)
			idle := memoryMiB(b, host, "status", "VmRSS")
			b.ReportMetric(seconds, "CPU-s-until-ready")
			b.ReportMetric(idle, "idle-RSS-MiB")
			b.ReportMetric(memoryMiB(b, host, "status", "VmHWM"), "peak-RSS-MiB")
			if seconds > 30 || idle > 1024 {
				b.Errorf("the host took %.0f CPU-seconds and idles in %.0f MiB, want at most 30 and 1,024", seconds, idle)
			}
		})
	}
	b.Run("one-busy-of-40-in-512MiB", func(b *testing.B) {
		r := newWaitingRig(b)
		r.fill(20_000)
		host := r.serveTypeScript(40, "memory_budget: 512MiB")
		rate, _ := r.rates()
		peak := memoryMiB(b, host, "status", "VmHWM")
		b.ReportMetric(rate, "calls/s")
		b.ReportMetric(float64(r.peak.Load()), "peak-calls")
		b.ReportMetric(peak, "peak-RSS-MiB")
		if r.peak.Load() < 90 || peak > 512 {
			b.Errorf("%d of 100 workers ran at once, in %.0f MiB", r.peak.Load(), peak)
		}
	})
}
