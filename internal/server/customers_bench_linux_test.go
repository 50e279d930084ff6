package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/redistest"
)

// buildEdits compiles a guest of the module bench so many times, each with another text in the place of word.
func (x *templateRig) buildEdits(file, word string, count int) (modules []string) {
	source, err := os.ReadFile(filepath.Join("../..", "bench", "guests", file))
	x.must(err)
	folder, err := os.MkdirTemp("testdata", "_edit") // a Go plugin must be inside this module
	x.must(err)
	defer func() { _ = os.RemoveAll(folder) }()
	for edit := range count {
		text := strings.Replace(string(source), word, word+strings.Repeat(" and more", edit), 1)
		x.must(os.WriteFile(filepath.Join(folder, filepath.Base(file)), []byte(text), 0o600))
		code, err := pluginbuild.Compile(x.t.Context(), folder)
		x.must(err)
		modules = append(modules, string(code))
	}
	return modules
}

// BenchmarkRealCustomers has the figures of docs/operations/sizing.md. Run it with -benchtime 1x.
func BenchmarkRealCustomers(b *testing.B) {
	const edits = 5
	for _, kind := range []struct{ name, file, word string }{{"typescript", "call-ts/handler.ts", "the API answered"}, {"go", "small/main.go", "handled by"}} {
		b.Run(kind.name, func(b *testing.B) {
			x := newScaleRig(b)
			modules, rdb := x.buildEdits(kind.file, kind.word, edits), x.redis.Client(b)
			// The TypeScript handler has no API to call, and fails. A warm instance stays all the same, so its memory counts.
			yaml := fmt.Sprintf(`{host: {cache: '%s'}, plugin_templates: [{name: "t-*", instances: warm, queue: {jobs: {}}}]}`, b.TempDir())
			h := x.startProcess(yaml)
			storedKiB := func() (sum float64) {
				for _, key := range rdb.Keys(b.Context(), "*").Val() {
					sum += float64(rdb.MemoryUsage(b.Context(), key, 0).Val()) / 1024
				}
				return sum
			}
			empty, began := storedKiB(), time.Now()
			for i, code := range modules {
				x.deploy("t-edited", code)
				if i == 0 {
					b.ReportMetric(storedKiB()-empty, "one-version-KiB")
				}
			}
			b.ReportMetric(time.Since(began).Seconds()/edits, "deploy-s")
			b.ReportMetric(storedKiB()-empty, "five-versions-KiB")
			b.ReportMetric(float64(len(modules[0])>>10), "module-KiB")
			for n, code := range modules {
				x.deploy(nthPlugin(n), code)
			}
			h.stop()

			h = x.startProcess(yaml)
			var resident []int64
			var loading time.Duration
			for n := range modules {
				began = time.Now()
				x.sendToEach(n, n+1, 1)
				x.awaitAttempt(nthPlugin(n))
				loading, resident = loading+time.Since(began), append(resident, h.ask("collect").RSS)
			}
			b.ReportMetric(loading.Seconds()*1000/edits, "cached-load-ms")
			b.ReportMetric(float64(resident[edits-1]-resident[0])/(edits-1)/(1<<20), "host-MiB/plugin")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// awaitAttempt returns when the only message of a plugin has committed or failed.
func (x *templateRig) awaitAttempt(plugin string) {
	redistest.Eventually(x.t, "an attempt of "+plugin, func() bool {
		counts := x.info(plugin).Counts
		return counts.Ready+counts.Locked == 0
	})
}
