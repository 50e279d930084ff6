package server

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"parley/broker"
	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/runner/native"
	"parley/internal/testkit/compiled"
)

// These benchmarks have the figures of docs/operations/sizing.md. Run them with -benchtime 1x. "racing" hosts are hidden ones, which take no
// part in placement, and so act on each wake-up.

func eachKindOfFleet(b *testing.B, run func(b *testing.B, isRacing bool)) {
	for _, kind := range []string{"placed", "racing"} {
		b.Run(kind, func(b *testing.B) {
			run(b, kind == "racing")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// startFleet returns hosts that know each other, and have loaded none of the plugins that it creates.
func (x *templateRig) startFleet(yaml string, hosts int, isRacing bool, plugins int, code func(n int) string) (all []*hostProcess) {
	first := x.startProcess(yaml)
	for n := range plugins {
		x.deploy(nthPlugin(n), code(n))
	}
	first.stop()
	x.t.Setenv(hiddenHostVariable, strconv.FormatBool(isRacing))
	for range hosts {
		all = append(all, x.startProcess(yaml))
	}
	<-time.After(2 * time.Second)
	return all
}

func loadedCopies(hosts []*hostProcess) (copies float64) {
	for _, h := range hosts {
		copies += float64(h.ask("").Loaded)
	}
	return copies
}

// runJobs starts a job for each plugin, one at each tick, and returns the sorted milliseconds until they were done.
func (x *templateRig) runJobs(plugins int, tick <-chan time.Time) []float64 {
	b, took := inclient.Store(x.admin.Client()), make([]float64, plugins)
	var jobs sync.WaitGroup
	for n := range plugins {
		began := <-tick
		id := began.Format(time.RFC3339Nano)
		x.send(nthPlugin(n), broker.Outgoing{MessageID: id})
		jobs.Go(func() {
			if err := b.WatchJob(x.t.Context(), nthPlugin(n), id, "", func(j broker.Job) bool { return j.Status != broker.JobCompleted }); err != nil {
				x.t.Error(err)
			}
			took[n] = time.Since(began).Seconds() * 1000
		})
	}
	jobs.Wait()
	slices.Sort(took)
	return took
}

func jobsTemplate(hostKeys string) string {
	return fmt.Sprintf(`{host: {cache: '%s', %s}, plugin_templates: [{name: "t-*", queue: {jobs: {}}}]}`, compiled.Dir(), hostKeys)
}

func BenchmarkPluginsThatFitOnlyThreeHosts(b *testing.B) {
	const plugins, period = 45, 3 * time.Second
	eachKindOfFleet(b, func(b *testing.B, isRacing bool) {
		x := newScaleRig(b)
		hosts := x.startFleet(jobsTemplate("memory_budget: 144MiB"), 3, isRacing, plugins, mebibyteModule)
		var took []float64
		for round := range 6 {
			ticker := time.NewTicker(period / plugins)
			if times := x.runJobs(plugins, ticker.C); round >= 2 {
				took = append(took, times...)
			}
			ticker.Stop()
		}
		slices.Sort(took)
		b.ReportMetric(took[len(took)/2], "median-ms")
		b.ReportMetric(loadedCopies(hosts), "copies")
	})
}

func BenchmarkALostFirstHost(b *testing.B) {
	for name, signal := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "frozen": syscall.SIGSTOP} {
		b.Run(name, func(b *testing.B) {
			const plugins = 20 // so that it is the first for some
			x := newScaleRig(b)
			lost := x.startFleet(jobsTemplate(""), 3, false, plugins, tinyModule)[0]
			x.must(lost.cmd.Process.Signal(signal))
			b.ReportMetric(slices.Max(x.runJobs(plugins, time.Tick(10*time.Millisecond))), "slowest-ms")
			b.ReportMetric(0, "ns/op")
			_ = lost.cmd.Process.Kill() // it may be dead already
			_ = lost.cmd.Wait()
		})
	}
}

func BenchmarkABacklogThatOneHostCanTake(b *testing.B) {
	for name, c := range map[string]struct {
		queue   string
		message broker.Outgoing
	}{"rate-limit": {"{rate_limit: {rate: 2/s, burst: 1}}", broker.Outgoing{}}, "session": {"{}", broker.Outgoing{SessionID: "s"}}} {
		b.Run(name, func(b *testing.B) {
			x := newScaleRig(b)
			c.message.Body = []byte("fetch " + slowService(b, 20*time.Millisecond))
			hosts := x.startFleet(callingTemplate(c.message.Body, "queue: "+c.queue), 3, false, 1, func(int) string { return tenantModule(b) })
			x.run("t-0", string(c.message.Body)) // its load may take longer than the second host waits
			before := loadedCopies(hosts)
			_, err := inclient.Store(x.admin.Client()).Send(b.Context(), "t-0", slices.Repeat([]broker.Outgoing{c.message}, 600)...)
			x.must(err)
			<-time.After(11 * time.Second) // two polls
			b.ReportMetric(before, "copies-before")
			b.ReportMetric(loadedCopies(hosts), "copies")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func slowService(b *testing.B, latency time.Duration) (url string) {
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-time.After(latency) }))
	b.Cleanup(service.Close)
	return service.URL
}

func callingTemplate(call []byte, keys string) string {
	return fmt.Sprintf(`{host: {cache: '%s'}, plugin_templates: [{name: "t-*", capabilities: ["http:%s"], %s}]}`, compiled.Dir(), call[len("fetch "):], keys)
}

func BenchmarkABacklogOfFiveSeconds(b *testing.B) {
	const workers, latency = 12, 100 * time.Millisecond
	eachKindOfFleet(b, func(b *testing.B, isRacing bool) {
		x, call := newScaleRig(b), broker.Outgoing{Body: []byte("fetch " + slowService(b, latency))}
		hosts := x.startFleet(callingTemplate(call.Body, fmt.Sprint("max_queue_readers: ", workers)), 3, isRacing, 1, func(int) string { return tenantModule(b) })
		began := time.Now()
		_, err := inclient.Store(x.admin.Client()).Send(b.Context(), "t-0", slices.Repeat([]broker.Outgoing{call}, int(workers*5*time.Second/latency))...)
		x.must(err)
		x.awaitDrained("t-0")
		b.ReportMetric(time.Since(began).Seconds(), "drain-s")
		b.ReportMetric(loadedCopies(hosts), "copies")
	})
}

// startNativeFleet runs hosts of the queue q. Each can do one attempt at a time, as if it had one core.
func (x *templateRig) startNativeFleet(hosts int, isRacing bool, work time.Duration) (handled <-chan struct{}) {
	done := make(chan struct{}, 1000)
	for range hosts {
		var core sync.Mutex
		handle := func(context.Context, *native.Message) error {
			core.Lock()
			defer core.Unlock()
			done <- struct{}{}
			<-time.After(work)
			return nil
		}
		s, err := Open(x.t.Context(), Options{
			Redis: client.Options{URL: x.redis.URL()}, Logger: slog.New(slog.DiscardHandler), NoHeartbeat: isRacing,
			Handlers: []Handler{{Queue: "q", Handler: native.HandlerFunc(handle), Concurrency: 12}},
		})
		x.must(err)
		var running sync.WaitGroup
		running.Go(func() { _ = s.Run(x.t.Context()) })
		x.t.Cleanup(running.Wait)
	}
	<-time.After(2 * time.Second)
	return done
}

// quietPause is long enough for readers to close.
const quietPause = 1300 * time.Millisecond

func BenchmarkAShortBurst(b *testing.B) {
	const burst, rounds = 60, 7
	eachKindOfFleet(b, func(b *testing.B, isRacing bool) {
		x := newScaleRig(b)
		handled := x.startNativeFleet(3, isRacing, 2*time.Millisecond)
		var took []float64
		for range rounds {
			began := time.Now()
			_, err := inclient.Store(x.admin.Client()).Send(b.Context(), "q", make([]broker.Outgoing, burst)...)
			x.must(err)
			for range burst {
				<-handled
			}
			took = append(took, time.Since(began).Seconds()*1000)
			<-time.After(quietPause)
		}
		slices.Sort(took)
		b.ReportMetric(took[rounds/2], "median-ms")
	})
}

var scriptCalls = regexp.MustCompile(`cmdstat_(?:evalsha|fcall):calls=(\d+)`)

// BenchmarkScriptsForOneMessage subtracts the scripts of as long a time without messages.
func BenchmarkScriptsForOneMessage(b *testing.B) {
	const messages, span = 7, 10 * time.Second // a whole number of polls
	count := func(b *testing.B, hosts int, isRacing bool) {
		x := newScaleRig(b)
		handled, rdb := x.startNativeFleet(hosts, isRacing, 0), x.redis.Client(b)
		scriptsDuring := func(messages int) (scripts float64) {
			x.must(rdb.ConfigResetStat(b.Context()).Err())
			end := time.After(span)
			for range messages {
				x.send("q", broker.Outgoing{})
				<-handled
				<-time.After(quietPause)
			}
			<-end
			for _, calls := range scriptCalls.FindAllStringSubmatch(rdb.Info(b.Context(), "commandstats").Val(), -1) {
				n, _ := strconv.ParseFloat(calls[1], 64)
				scripts += n
			}
			return scripts
		}
		idle := scriptsDuring(0)
		b.ReportMetric((scriptsDuring(messages)-idle)/messages, "scripts/message")
	}
	b.Run("1", func(b *testing.B) { count(b, 1, false) })
	b.Run("8", func(b *testing.B) { eachKindOfFleet(b, func(b *testing.B, isRacing bool) { count(b, 8, isRacing) }) })
}

// BenchmarkADeployBesideOtherPlugins has three hosts whose heartbeats list so many plugins.
func BenchmarkADeployBesideOtherPlugins(b *testing.B) {
	for _, others := range []int{0, 300} {
		b.Run(fmt.Sprint(others), func(b *testing.B) {
			x := newScaleRig(b)
			x.startFleet(jobsTemplate(""), 1, false, 1, tinyModule)
			for host := range 3 {
				report := model.HostReport{Name: fmt.Sprint("other-", host)}
				for n := range others {
					report.Monitors = append(report.Monitors, model.MonitorReport{Queue: nthPlugin(n + 1), Plugin: nthPlugin(n + 1)})
				}
				x.must(inclient.Store(x.admin.Client()).PublishHost(b.Context(), report, time.Minute))
			}
			before := x.redisInfo("total_net_output_bytes")
			x.deploy("t-0", tinyModule(1))
			b.ReportMetric((x.redisInfo("total_net_output_bytes")-before)/1024, "read-KiB")
			b.ReportMetric(0, "ns/op")
		})
	}
}
