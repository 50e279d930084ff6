package server

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/manifest"
	"parley/internal/runner/native"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// How the handler of loggingModule ends.
var (
	commits   = []byte{0x41, 0} // i32.const 0
	rollsBack = []byte{0x41, 1}
	traps     = []byte{0} // unreachable
)

// loggingModule writes a module whose handler logs text so many times at the level info, and returns its path.
func loggingModule(t testing.TB, text string, times int, ending []byte) string {
	sized := func(b ...byte) []byte { return append(binary.AppendUvarint(nil, uint64(len(b))), b...) }
	name := func(s string) []byte { return sized([]byte(s)...) }
	section := func(id byte, parts ...[]byte) []byte { return append([]byte{id}, sized(slices.Concat(parts...)...)...) }
	n := len(text)
	logs := []byte{0x41, 0, 0x41, 0, 0x41, byte(n) | 0x80, byte(n>>7) | 0x80, byte(n >> 14), 0x10, 0, 0x1a} // drop(log(0, 0, n))
	module := slices.Concat([]byte("\x00asm\x01\x00\x00\x00"),
		section(1, []byte{2, 0x60, 3, 0x7f, 0x7f, 0x7f, 1, 0x7f, 0x60, 0, 1, 0x7f}),
		section(2, []byte{1}, name("parley_v1"), name("log"), []byte{0, 0}),
		section(3, []byte{1, 1}), section(5, []byte{1, 0, 1}),
		section(7, []byte{2}, name("memory"), []byte{2, 0}, name("parley_handle"), []byte{0, 1}),
		section(10, []byte{1}, sized(slices.Concat([]byte{0}, slices.Repeat(logs, times), ending, []byte{0x0b})...)),
		section(11, []byte{1, 0, 0x41, 0, 0x0b}, name(text)))
	path := filepath.Join(t.TempDir(), "p.wasm")
	noError(t, os.WriteFile(path, module, 0o600))
	return path
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// activityRig is a host whose plugin p reads the queue q.
type activityRig struct {
	*Server
	t     testing.TB
	admin *admin.Admin
	stop  func()
}

const failsTwice = "queues: [{name: q, max_delivery_count: 2, retry: {initial: 1ms}}]\n"

func startActivityRig(t testing.TB, url, yaml string, handlers ...Handler) *activityRig {
	f, err := config.Parse("f.yaml", []byte(yaml))
	noError(t, err)
	s, err := Open(t.Context(), Options{
		Config: f, Redis: client.Options{URL: url}, Handlers: handlers, Logger: slog.New(slog.DiscardHandler),
		Getenv: func(name string) string { return map[string]string{"TOKEN": "s3cret-t0ken-value"}[name] },
	})
	noError(t, err)
	c, err := client.Open(t.Context(), client.Options{URL: url})
	noError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	x := &activityRig{s, t, admin.New(c), sync.OnceFunc(func() { cancel(); running.Wait(); s.Close() })}
	t.Cleanup(func() { x.stop(); _ = c.Close() })
	return x
}

func pluginAt(path string) string { return "plugins: [{name: p, queue: q, source: '" + path + "'}]\n" }

func (x *activityRig) send(id, body string) {
	x.t.Helper()
	_, err := x.admin.Client().Send(x.t.Context(), "q", api.Outgoing{MessageID: id, Body: []byte(body)})
	noError(x.t, err)
}

func (x *activityRig) detail(what string, holds func(*api.PluginDetail) bool) (d api.PluginDetail) {
	x.t.Helper()
	redistest.Eventually(x.t, what, func() bool {
		d, _ = x.admin.Plugin(x.t.Context(), api.PluginRequest{Plugin: "p"})
		return holds(&d)
	})
	return d
}

func (x *activityRig) logs(req api.PluginLogsRequest) (lines []api.PluginLogLine) {
	x.t.Helper()
	req.Plugin = "p"
	noError(x.t, x.admin.PluginLogs(x.t.Context(), req, func(l api.PluginLogLine) bool {
		lines = append(lines, l)
		return true
	}))
	return lines
}

func (x *activityRig) deadLetter(seq int64, failures int) (m api.Message) {
	x.t.Helper()
	redistest.Eventually(x.t, "the dead letter has its failures", func() bool {
		m, _ = x.admin.DeadLetter(x.t.Context(), "q", seq)
		return len(m.Failures) == failures && m.DeadLetter != nil
	})
	return m
}

func TestAFailureKeepsItsOutputAndStack(t *testing.T) {
	t.Parallel()
	for name, url := range map[string]string{"redis": redistest.Borrow(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := startActivityRig(t, url, failsTwice+pluginAt(loggingModule(t, "charging", 1, traps)))
			x.send("m1", "")
			x.send("m2", "")
			f := x.deadLetter(2, 2).Failures[1]
			if f.MessageID != "m2" || f.Attempt != 2 || f.Reason != "Trap" || !strings.Contains(f.Stack, "wasm stack trace") || f.Output[0].Text != "charging" {
				t.Errorf("got %+v", f)
			}
			redistest.Eventually(t, "both attempts in the trace have their output", func() bool {
				steps, _ := x.admin.Trace(t.Context(), api.TraceRequest{ID: "m2"}, nil)
				steps = slices.DeleteFunc(steps, func(s api.TraceStep) bool { return s.Failure == nil || s.Failure.Attempt != s.Delivery })
				return len(steps) == 2 && steps[0].Failure.MessageID == "m2"
			})
			listener, err := x.admin.DeadLetter(admin.WithPrincipal(t.Context(), api.Principal{Role: api.RoleListen}), "q", 2)
			if err != nil || listener.Failures != nil {
				t.Errorf("the role listen got %v, %v", listener.Failures, err)
			}

			d := x.detail("four failures and the host's limits", func(d *api.PluginDetail) bool { return d.Total.Failed == 4 && len(d.Limits) > 0 })
			memory := d.Limits[slices.IndexFunc(d.Limits, func(l api.LimitUsage) bool { return l.Name == "memory" })]
			if d.Total.Attempts != 4 || d.Total.P50 <= 0 || len(d.Failures) != 4 || d.Versions[0].SHA256 != f.SHA256 || memory.Peak != 64<<10 || memory.Limit != 512<<20 {
				t.Errorf("got %+v", d)
			}
			if all, errors := x.logs(api.PluginLogsRequest{}), x.logs(api.PluginLogsRequest{Level: "warn", MessageID: "m1"}); len(all) != 8 || len(errors) != 2 {
				t.Errorf("got %d lines, and %d errors of m1", len(all), len(errors))
			}

			reborn := *x.deadLetter(2, 2).Stored // as in a queue that was created again
			reborn.StoredUID, reborn.EnqueuedAt = "", time.Now()
			if failures, err := x.admin.MessageFailures(t.Context(), "q", &reborn); err != nil || len(failures) > 0 {
				t.Errorf("another message with the same id and number got %v, %v", failures, err)
			}
		})
	}
}

func TestHostsAddUpAndFollowersSeeThemAll(t *testing.T) {
	t.Parallel()
	url, yaml := redistest.Borrow(t).URL(), failsTwice+pluginAt(loggingModule(t, "hello", 1, commits))
	x := startActivityRig(t, url, yaml)
	followed, ctx := make(chan api.PluginLogLine, 2), t.Context()
	go x.admin.PluginLogs(ctx, api.PluginLogsRequest{Plugin: "p", Last: 5, Follow: true}, func(l api.PluginLogLine) bool {
		followed <- l
		return l.MessageID != "m2"
	})
	x.send("m1", "")
	first := <-followed
	x.stop() // which writes what is pending
	startActivityRig(t, url, yaml)
	x.send("m2", "")
	if second := <-followed; first.MessageID != "m1" || second.MessageID != "m2" || first.Host == second.Host {
		t.Errorf("got %+v and %+v", first, second)
	}
	x.detail("the attempts of both hosts, and the instance", func(d *api.PluginDetail) bool {
		return d.Total.Attempts == 2 && len(d.Hosts) == 1 && d.Hosts[0].Instances > 0 && d.Hosts[0].Memory == int64(d.Hosts[0].Instances)*64<<10
	})
	if rest := x.logs(api.PluginLogsRequest{After: first.ID}); len(rest) != 1 || rest[0].MessageID != "m2" {
		t.Errorf("after the first line: got %+v", rest)
	}
}

func TestALogFloodStaysWithinItsStorageAndIsCounted(t *testing.T) {
	t.Parallel()
	const messages, linesEach, storage = 50, 100, 256 << 10 // 40 MB in two attempts each
	server := redistest.Borrow(t)
	x := startActivityRig(t, server.URL(), "host: {log_storage: 256KiB}\n"+failsTwice+pluginAt(loggingModule(t, strings.Repeat("x", 4000), linesEach, rollsBack)))
	for i := range messages {
		x.send(fmt.Sprint("m", i), "")
	}
	d := x.detail("all attempts", func(d *api.PluginDetail) bool { return d.Total.Failed == 2*messages })
	x.stop()
	if used := activityBytes(t, server); used > storage || used < storage/4 {
		t.Errorf("Redis uses %d bytes, and the cap is %d", used, storage)
	}
	var reported int64
	for _, l := range x.logs(api.PluginLogsRequest{MessageID: "none"}) {
		reported += l.Dropped
	}
	if all := int64(2 * messages * linesEach); d.DroppedLines < all*9/10 || d.DroppedLines >= all || reported == 0 || reported > d.DroppedLines {
		t.Errorf("of %d lines, %d count as dropped, and the log reports %d", all, d.DroppedLines, reported)
	}
	if f := d.Failures[0]; !f.Truncated || len(f.Output) != 2 {
		t.Errorf("got %d lines of output, truncated %t", len(f.Output), f.Truncated)
	}
}

func activityBytes(t testing.TB, server *redistest.Server) (used int64) {
	rdb := server.Client(t)
	for _, key := range rdb.Keys(t.Context(), "*:activity:*").Val() {
		used += rdb.MemoryUsage(t.Context(), key, 0).Val()
	}
	return used
}

func TestNoStorageKeepsOnlyStatistics(t *testing.T) {
	t.Parallel()
	server := redistest.Borrow(t)
	x := startActivityRig(t, server.URL(), "host: {log_storage: 0}\n"+failsTwice+pluginAt(loggingModule(t, "private", 1, rollsBack)))
	x.send("m1", "")
	x.detail("both attempts", func(d *api.PluginDetail) bool { return d.Total.Failed == 2 })
	if x.stop(); activityBytes(t, server) != 0 {
		t.Error("an activity log was written")
	}
	if _, err := config.Parse("f.yaml", []byte("host: {log_storage: 8}")); err == nil || !strings.Contains(err.Error(), "at least 256KiB") {
		t.Errorf("a tiny storage: got %v", err)
	}
}

func TestAGoHandlersPanicAndRejectedEffectsAreFailures(t *testing.T) {
	t.Parallel()
	handler := native.HandlerFunc(func(_ context.Context, m *native.Message) error {
		if m.MessageID == "panics" {
			panic("no stock")
		}
		value := make([]byte, 600) // each fits in the state, so only the commit finds that both do not
		return cmp.Or(m.Put("a", value), m.Put("b", value))
	})
	x := startActivityRig(t, redistest.Borrow(t).URL(), strings.Replace(failsTwice, "q,", "q, max_state_size: 1000,", 1), Handler{Name: "p", Queue: "q", Handler: handler})
	x.send("panics", "")
	if f := x.deadLetter(1, 2).Failures[0]; !strings.Contains(f.Stack, "activity_test.go") {
		t.Errorf("got %+v", f)
	}
	_, err := x.Client().Send(t.Context(), "q", api.Outgoing{SessionID: "s"})
	noError(t, err)
	if f := x.deadLetter(2, 2).Failures[0]; f.Reason != model.ReasonEffectsRefused {
		t.Errorf("got %+v", f)
	}
	x.detail("four failures of four attempts", func(d *api.PluginDetail) bool { return d.Total.Attempts == 4 && d.Total.Failed == 4 })
}

func TestDestinationsShowTheirBreakers(t *testing.T) {
	t.Parallel()
	p := newPushRig(t, "queues: [{name: q}]\nplugins: [{name: p, queue: q, push: {url: 'URL/private-path'}}]", func(string, http.Header) int { return 503 })
	x := &activityRig{t: t, admin: admin.New(p.Client())}
	p.send(8, broker.Outgoing{})
	d := x.detail("an open breaker with its calls", func(d *api.PluginDetail) bool {
		return len(d.Destinations) == 1 && d.Destinations[0].OpenBreakers == 1 && d.Destinations[0].Failed >= 5
	})
	text, _ := json.Marshal(d)
	if to := d.Destinations[0]; to.Destination != p.url || !strings.Contains(to.Reason, "503") || d.Total.Postponed < 5 || d.Total.Failed != 0 || strings.Contains(string(text), "private-path") {
		t.Errorf("got %s", text)
	}
}

func TestNoSecretReachesTheRecords(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	server := redistest.Borrow(t)
	module, err := manifest.Embed(compiled.Plugin(t, "../../host/guest/testdata/leaky"), &manifest.Manifest{Name: "p", ABI: 1, Capabilities: []string{"secret:TOKEN"}})
	noError(t, err)
	source := filepath.Join(t.TempDir(), "p.wasm")
	noError(t, os.WriteFile(source, module, 0o600))
	x := startActivityRig(t, server.URL(), failsTwice+"plugins: [{name: p, queue: q, source: '"+source+"', secrets: {TOKEN: 'env:TOKEN'}}]")
	x.send("m1", "panic")
	output, _ := json.Marshal(x.deadLetter(1, 2).Failures)
	d := x.detail("the grant", func(d *api.PluginDetail) bool { return slices.Contains(d.Capabilities, "secret:TOKEN") })
	x.stop()
	if dump := redistest.Dump(t, server.Client(t), "*"); strings.Contains(dump, "s3cret") || !strings.Contains(string(output), "***") || !strings.Contains(string(output), "main.go:") {
		t.Errorf("got %s and %+v", output, d)
	}
}

// BenchmarkLogFlood has a failing handler log more than 10 MB a second. An iteration is a second; the default storage is full after 60.
func BenchmarkLogFlood(b *testing.B) {
	const lines, size = 200, 4000
	server := redistest.Start(b)
	yaml := "queues: [{name: q, max_delivery_count: 1000000, retry: {initial: 1ms, max: 1ms}}]\n"
	x := startActivityRig(b, server.URL(), yaml+pluginAt(loggingModule(b, strings.Repeat("x", size), lines, rollsBack)))
	for range 4 {
		x.send("", "")
	}
	var peak int64
	tick := time.Tick(time.Second)
	for b.Loop() {
		<-tick
		peak = max(peak, activityBytes(b, server))
	}
	d := x.detail("attempts", func(d *api.PluginDetail) bool { return d.Total.Attempts > 0 })
	b.ReportMetric(float64(d.Total.Attempts*lines*size)/1e6/b.Elapsed().Seconds(), "logged-MB/s")
	b.ReportMetric(float64(peak)/(1<<20), "peak-Redis-MiB")
	if peak > 8<<20 {
		b.Errorf("Redis used %d bytes", peak)
	}
}
