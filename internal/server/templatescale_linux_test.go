package server

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// newScaleRig has no host yet.
func newScaleRig(t testing.TB) *templateRig {
	x := &templateRig{redis: redistest.Start(t), reloadRig: &reloadRig{pushRig: &pushRig{t: t}}}
	x.connect(x.redis.URL())
	return x
}

func section(id byte, content string) string {
	return string(binary.AppendUvarint([]byte{id}, uint64(len(content)))) + content
}

func sized(content string) string { return section(0, content)[1:] }

// ownCodeModule returns a handler that commits, and shares its code with that of no other n. It has that many bytes of data, less than 2 MiB.
func ownCodeModule(n, dataBytes int) string {
	constant := string([]byte{0x41, byte(n) | 0x80, byte(n>>7) | 0x80, 0}) // i32.const n
	pages := string([]byte{byte(dataBytes>>16 + 1)})
	return "\x00asm\x01\x00\x00\x00\x01\x05\x01\x60\x00\x01\x7f\x03\x02\x01\x00\x05\x03\x01\x00" + pages +
		"\x07\x1a\x02\x06memory\x02\x00\x0dparley_handle\x00\x00" + section(10, "\x01"+sized("\x00"+constant+"\x1a\x41\x00\x0b")) +
		section(11, "\x01\x00\x41\x00\x0b"+sized(strings.Repeat("x", dataBytes)))
}

func tinyModule(n int) string { return ownCodeModule(n, 8) }

func mebibyteModule(n int) string { return ownCodeModule(n, 1<<20) }

func nthPlugin(n int) string { return fmt.Sprint("t-", n) }

// create deploys the plugins from first up to end, and waits for no host.
func (x *templateRig) create(first, end int, code func(n int) string) {
	x.t.Helper()
	for n := first; n < end; n++ {
		_, err := x.admin.DeployPlugin(x.t.Context(), api.DeployRequest{Plugin: nthPlugin(n), Module: []byte(code(n))}, nil)
		x.must(err)
	}
}

func (x *templateRig) sendToEach(first, end, messages int) {
	x.t.Helper()
	for n := first; n < end; n++ {
		_, err := inclient.Store(x.admin.Client()).Send(x.t.Context(), nthPlugin(n), make([]broker.Outgoing, messages)...)
		x.must(err)
	}
}

func (x *templateRig) redisInfo(fields ...string) (sum float64) {
	x.t.Helper()
	info, err := x.redis.Client(x.t).Info(x.t.Context()).Result()
	x.must(err)
	for _, field := range fields {
		sum += numberAfter(field, info)
	}
	return sum
}

// cpuSeconds is what the host and Redis have used so far.
func (x *templateRig) cpuSeconds(h *hostProcess) float64 {
	return h.ask("").CPU.Seconds() + x.redisInfo("used_cpu_sys", "used_cpu_user")
}

// creationCost returns the CPU milliseconds of the client, the host and Redis for one plugin, until the host has tried it and unloaded it again.
func (x *templateRig) creationCost(h *hostProcess, first, end int) float64 {
	before := x.cpuSeconds(h) + ownCPU().Seconds()
	x.create(first, end, tinyModule)
	for tick := time.Tick(time.Second); ; {
		if <-tick; h.ask("").Loaded == 0 {
			return (x.cpuSeconds(h) + ownCPU().Seconds() - before) * 1000 / float64(end-first)
		}
	}
}

// BenchmarkIdlePlugins has the figures of docs/operations/sizing.md. Run it with -benchtime 1x.
func BenchmarkIdlePlugins(b *testing.B) {
	const (
		yaml           = `{plugin_templates: [{name: "t-*", max_plugins: 5000, queue: {jobs: {}}}]}`
		sample, busy   = 100, 20
		scrapeInterval = 15 * time.Second
		scrapes        = 2
	)
	for _, plugins := range []int{500, 5000} {
		b.Run(fmt.Sprint(plugins), func(b *testing.B) {
			x := newScaleRig(b)
			h := x.startProcess(yaml)
			h.ask("scrape")
			emptyHost, emptyRedis := h.ask("collect").RSS, x.redisInfo("used_memory")
			b.ReportMetric(x.creationCost(h, 0, sample), "first-cpu-ms")
			h.stop()
			x.create(sample, plugins-sample, tinyModule)
			h = x.startProcess(yaml)
			h.ask("scrape")
			for range 3 { // a host that starts checks and measures every queue once
				<-time.After(scrapeInterval / 3)
				h.ask("scrape")
			}
			b.ReportMetric(x.creationCost(h, plugins-sample, plugins), "last-cpu-ms")

			h.ask("scrape")
			began, before := time.Now(), x.cpuSeconds(h)
			for range scrapes {
				<-time.After(scrapeInterval)
				h.ask("scrape")
			}
			b.ReportMetric(100*(x.cpuSeconds(h)-before)/time.Since(began).Seconds(), "idle-%core")
			b.ReportMetric(float64(h.ask("collect").RSS-emptyHost)/1024/float64(plugins), "host-KiB/plugin")
			b.ReportMetric((x.redisInfo("used_memory")-emptyRedis)/1024/float64(plugins), "redis-KiB/plugin")
			h.stop()

			x.sendToEach(0, busy, 100)
			began = time.Now()
			x.startProcess(yaml)
			b.ReportMetric(time.Since(began).Seconds(), "ready-s")
			for n := range busy {
				x.awaitDrained(nthPlugin(n))
			}
			b.ReportMetric(time.Since(began).Seconds(), "busy-done-s")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// budgetRun is a host whose memory budget fits only some of its plugins.
type budgetRun struct {
	*templateRig
	host                *hostProcess
	plugins, mostLoaded int
	budget              int64
}

func startBudgetRun(t testing.TB, budgetMiB, plugins int, queue string, code func(n int) string) *budgetRun {
	r := &budgetRun{templateRig: newScaleRig(t), plugins: plugins, budget: int64(budgetMiB) << 20}
	r.host = r.startProcess(fmt.Sprintf(`{host: {memory_budget: %dMiB, cache: '%s'}, plugin_templates: [{name: "t-*", queue: %s}]}`, budgetMiB, compiled.Dir(), queue))
	r.create(0, plugins, code)
	return r
}

// awaitAtMost waits until a plugin has at most that many messages, and none of them is dead.
func (r *budgetRun) awaitAtMost(n int, messages int64) {
	r.t.Helper()
	redistest.Eventually(r.t, nthPlugin(n)+" to get its turn", func() bool {
		r.mostLoaded = max(r.mostLoaded, r.host.ask("").Loaded)
		counts := r.info(nthPlugin(n)).Counts
		return counts.Total <= messages && counts.DeadLetter == 0
	})
}

// takeTurns gives messages to so many plugins at a time.
func (r *budgetRun) takeTurns(atOnce int) {
	r.t.Helper()
	for first := 0; first < r.plugins; first += atOnce {
		r.sendToEach(first, first+atOnce, 5)
		for n := range atOnce {
			r.awaitAtMost(first+n, 0)
		}
	}
}

// check returns the peak of the host's resident memory.
func (r *budgetRun) check() int64 {
	r.t.Helper()
	peak := r.host.ask("").PeakRSS
	if peak > r.budget || r.mostLoaded >= r.plugins {
		r.t.Errorf("the host has used %d MiB of %d, and loaded %d of %d plugins at once", peak>>20, r.budget>>20, r.mostLoaded, r.plugins)
	}
	return peak
}

func TestPluginsTakeTurnsInAMemoryBudget(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	tier.NoRace(t)
	r := startBudgetRun(t, 128, 40, "{}", mebibyteModule)
	r.takeTurns(1)
	r.takeTurns(r.plugins)
	r.check()
}

// The rate limit keeps each plugin busy for minutes, so the others run only if it gives way.
func TestBusyPluginsGiveWayInAMemoryBudget(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	tier.NoRace(t)
	const backlog = 1000
	r := startBudgetRun(t, 128, 20, "{rate_limit: {rate: 2/s, burst: 1}}", mebibyteModule)
	r.sendToEach(0, r.plugins, backlog)
	for n := range r.plugins {
		r.awaitAtMost(n, backlog-1)
	}
	r.check()
}

// The wait is longer than the test may take, so a message is handled only if its plugin runs the batch before it gives way.
func TestPluginsThatWaitForABatchRunItBeforeTheyGiveWay(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	tier.NoRace(t)
	r := startBudgetRun(t, 64, 12, "{}, top: 100, batch_wait: 5m", mebibyteModule)
	r.sendToEach(0, r.plugins, 1)
	redistest.Eventually(t, "each message to be handled, or its plugin to fit", func() bool {
		var handled, gathered int
		for n := range r.plugins {
			if counts := r.info(nthPlugin(n)).Counts; counts.Total == 0 {
				handled++
			} else if counts.Ready == 0 {
				gathered++
			}
		}
		return handled > 0 && handled+gathered == r.plugins
	})
}

func TestNoUnloadRestartsTheWaitForABatch(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	tier.NoRace(t)
	r := startBudgetRun(t, 64, 12, "{}, top: 100, batch_wait: 15s", mebibyteModule)
	r.sendToEach(0, r.plugins, 1)
	for n := range r.plugins {
		r.awaitAtMost(n, 0)
	}
}

func TestALargeLoadWaitsForNoAttemptAndBlocksNoPlugin(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	tier.NoRace(t)
	called, ended := make(chan struct{}, 1), make(chan struct{})
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		called <- struct{}{}
		<-ended
	}))
	defer service.Close()
	defer close(ended)
	x := newScaleRig(t)
	x.startProcess(fmt.Sprintf(`{host: {memory_budget: 512MiB, cache: '%s'}, plugin_templates: [
  {name: "t-*", capabilities: ["http:%s"], limits: {time: 5m, http_time: 5m}}]}`, compiled.Dir(), service.URL))
	x.deploy("t-slow", tenantModule(t))
	x.send("t-slow", broker.Outgoing{Body: []byte("call " + service.URL)})
	<-called
	for plugin, code := range map[string]string{"t-large": module("1") + section(0, sized("pad")+strings.Repeat("x", 20<<20)), "t-small": module("2")} {
		x.deploy(plugin, code)
		x.run(plugin, "")
	}
	if counts := x.info("t-slow").Counts; counts.Locked != 1 {
		t.Errorf("the slow attempt has ended: %+v", counts)
	}
}

func TestAPluginThatWaitsForRoomSaysSo(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	tier.NoRace(t)
	called, ended := make(chan struct{}, 1), make(chan struct{})
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		called <- struct{}{}
		<-ended
	}))
	defer service.Close()
	endCall := sync.OnceFunc(func() { close(ended) })
	defer endCall()
	x := newScaleRig(t)
	x.startProcess(fmt.Sprintf(`{host: {memory_budget: 96MiB, cache: '%s'}, plugin_templates: [
  {name: "t-*", capabilities: ["http:%s"], limits: {memory: 32MiB, time: 5m, http_time: 5m}}]}`, compiled.Dir(), service.URL))
	padding := section(0, sized("pad")+strings.Repeat("x", 16<<20))
	x.deploy("t-slow", tenantModule(t)+padding)
	x.send("t-slow", broker.Outgoing{Body: []byte("call " + service.URL)})
	<-called
	x.create(0, 1, func(int) string { return module("1") + padding })
	x.send("t-0", broker.Outgoing{})
	redistest.Eventually(t, "the cause", func() bool {
		q, err := x.admin.Queue(t.Context(), "t-0")
		return err == nil && q.HeldBack != nil && q.HeldBack.Setting == "memory_budget"
	})
	result, err := x.admin.DeployPlugin(t.Context(), api.DeployRequest{Plugin: "t-0", Module: []byte(module("1") + padding), Wait: time.Millisecond}, nil)
	if err != nil || !strings.Contains(result.Incomplete, "no room to load it") {
		t.Errorf("got %q, %v", result.Incomplete, err)
	}
	endCall()
	x.awaitDrained("t-0")
}

// BenchmarkPluginsInAMemoryBudget has the figures of docs/operations/sizing.md. Run it with -benchtime 1x.
func BenchmarkPluginsInAMemoryBudget(b *testing.B) {
	run := func(b *testing.B, budgetMiB int, code func(n int) string) {
		r := startBudgetRun(b, budgetMiB, 200, "{}", code)
		began := time.Now()
		r.takeTurns(10)
		r.takeTurns(r.plugins)
		b.ReportMetric(time.Since(began).Seconds(), "two-rounds-s")
		b.ReportMetric(float64(r.check()>>20), "peak-MiB")
		b.ReportMetric(float64(r.mostLoaded), "most-loaded")
		b.ReportMetric(0, "ns/op")
	}
	b.Run("own-code", func(b *testing.B) { run(b, 160, mebibyteModule) })
	b.Run("go", func(b *testing.B) { // these share their code, since compiling 200 would take many minutes
		code := string(compiled.Plugin(b, "../../host/guest/testdata/noop"))
		run(b, 256, func(n int) string { return code + section(0, sized(nthPlugin(n))) })
	})
}
