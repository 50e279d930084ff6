//go:build long

package test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/test/internal/rig"
)

var soakTime = flag.Duration("soak", 20*time.Minute, "how long TestSoak runs")

// soakConfig shortens each retention that has a setting, so that the run reaches a steady state.
const soakConfig = `
host: {http: "%[1]s", cache: "%[2]s/cache", log_storage: 256KiB, drain: 5s}
databases: [{name: shop, url: "env:SHOP_DB", horizon: 20s, inbox_retention: 40s}]
schedules: [{name: tick, cron: "@every 2s", queue: plain}]
queues:
  - {name: orders, jobs: {retention: 30s}}
  - {name: plain, jobs: {retention: 30s}, dead_letter_retention: 1m}
  - {name: sql, jobs: {retention: 30s}}
  - {name: external}
  - {name: %[4]s, jobs: {}}
plugins:
  - {name: orders, queue: orders, source: first.wasm, capabilities: ["http:%[3]s"]}
  - {name: plain, queue: plain, source: first.wasm}
  - {name: sql, queue: sql, source: first.wasm, capabilities: ["database:shop"]}
  - {name: %[4]s, queue: %[4]s, source: first.wasm}
`

// soak is one host, with what the test needs to load, change and measure it.
type soak struct {
	t              *testing.T
	dir            string
	probes, apiURL string
	redis          *redistest.Server
	postgres       pgtest.Database
	broker         *redisbroker.Broker
	raw            redistest.Client
	host           *rig.Host
}

// TestSoak runs mixed work in rounds. Each round deploys a new version, and replaces a queue and its plugin with others of a new name.
func TestSoak(t *testing.T) {
	s := startSoak(t)
	var samples []sample
	for round, end := 1, time.Now().Add(*soakTime); time.Now().Before(end); round++ {
		pace := time.After(roundTime)
		s.startWork(round)
		s.run("plugin", "deploy", "plain", "--file", s.build(fmt.Sprint("version ", round), "next.wasm"))
		s.run("plugin", "deploy", "orders", "--file", s.build(fmt.Sprint("workflow ", round%workflowVersions), "next.wasm"))
		s.finishWork(round)
		if round == 1 {
			s.fillTrail()
		}
		s.replaceTemporaryQueue(round)
		s.ageCache()
		<-pace
		samples = append(samples, s.sample())
		t.Logf("round %d: %v", round, samples[len(samples)-1])
	}
	for _, growth := range steadyGrowth(t, samples) {
		t.Error(growth)
	}
	if t.Failed() {
		t.Logf("keys by size:\n%s\nthe host's log ends:\n%s", s.largestKeys(), s.host.LastLines())
	}
}

const (
	roundTime   = 10 * time.Second
	jobsOfRound = 25 // of each kind

	// A version that a workflow has used stays in Redis for an hour, which a shorter run would take for a leak. So these repeat.
	workflowVersions = 4
)

func temporaryQueue(round int) string { return fmt.Sprint("temporary-", round) }

func startSoak(t *testing.T) *soak {
	api := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(api.Close)
	s := &soak{t: t, dir: t.TempDir(), apiURL: api.URL, redis: redistest.Start(t), postgres: pgtest.Start(t).NewDatabase(t, "")}
	s.raw = s.redis.Client(t)
	s.probes = fmt.Sprint("127.0.0.1:", must(redistest.FreePort()))
	s.host = &rig.Host{
		Binary: must(compiled.Parley(t.Context())),
		Args:   []string{"serve", "--pprof", "-f", s.writeConfig(1)},
		Env:    []string{"PARLEY_REDIS=" + s.redis.URL(), "PARLEY_NAMESPACE=soak", "SHOP_DB=" + s.postgres.URL},
	}
	s.build("first", "first.wasm")
	s.run("database", "migrate", "-f", s.writeConfig(1), "--owner-url", s.postgres.OwnerURL)
	check(s.host.Start(t.Context()))
	t.Cleanup(s.host.Kill)
	s.broker = must(redisbroker.Open(t.Context(), redisbroker.Options{URL: s.redis.URL(), Namespace: "soak"}))
	t.Cleanup(func() { _ = s.broker.Close() })
	return s
}

func (s *soak) writeConfig(round int) string {
	file := filepath.Join(s.dir, "parley.yaml")
	check(os.WriteFile(file, fmt.Appendf(nil, soakConfig, s.probes, s.dir, s.apiURL, temporaryQueue(round)), 0o600))
	return file
}

func (s *soak) run(args ...string) {
	s.t.Helper()
	if err := s.try(args...); err != nil {
		s.t.Fatalf("%v\nthe host's log ends:\n%s", err, s.host.LastLines())
	}
}

func (s *soak) try(args ...string) error {
	cmd := exec.CommandContext(s.t.Context(), s.host.Binary, args...)
	cmd.Env = append(os.Environ(), s.host.Env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("parley %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

func (s *soak) build(version, name string) string {
	source, module := filepath.Join(s.dir, "source"), filepath.Join(s.dir, name)
	handler := strings.ReplaceAll(string(must(os.ReadFile("testdata/soak/handler.ts"))), "VERSION", version)
	check(os.MkdirAll(source, 0o700))
	check(os.WriteFile(filepath.Join(source, "handler.ts"), []byte(handler), 0o600))
	s.run("plugin", "build", source, "--out", module)
	return module
}

// jobsOf returns the queue of each job of a round, by its id.
func jobsOf(round int) map[string]string {
	kinds := map[string]string{"order": "orders", "good": "plain", "bad": "plain", "sql": "sql", "once": temporaryQueue(round)}
	jobs := map[string]string{}
	for kind, queue := range kinds {
		for i := range jobsOfRound {
			jobs[fmt.Sprint(kind, "-", round, "-", i)] = queue
		}
	}
	return jobs
}

func (s *soak) startWork(round int) {
	for id, queue := range jobsOf(round) {
		must(s.broker.Send(s.t.Context(), queue, broker.Outgoing{MessageID: id, Body: []byte(s.apiURL)}))
	}
	s.run("send", "external", "--body", "x")
	s.run("receive", "external")
}

// finishWork signals the workflows, which a deploy has left on their old version, and checks how each job ends.
func (s *soak) finishWork(round int) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Minute)
	defer cancel()
	for id, queue := range jobsOf(round) {
		if queue == "orders" {
			must(s.broker.SignalJob(ctx, queue, id, "", broker.JobSignal{Name: "paid"}))
		}
	}
	for id, queue := range jobsOf(round) {
		want := broker.JobCompleted
		if strings.HasPrefix(id, "bad") {
			want = broker.JobFailed
		}
		var job broker.Job
		err := s.broker.WatchJob(ctx, queue, id, "", func(now broker.Job) bool {
			job = now
			return !job.Status.Done()
		})
		if job.Status != want {
			s.t.Fatalf("job %s is %s: %v\nthe host's log ends:\n%s", id, job.Status, cmp.Or[any](err, job.Error), s.host.LastLines())
		}
	}
}

// fillTrail repeats a failed step until the trail is at its limit, which the rounds would take an hour to reach. Then they must trim it.
func (s *soak) fillTrail() {
	ctx := s.t.Context()
	var failures []redis.XMessage
	redistest.Eventually(s.t, "a failed step", func() bool {
		failures = must(s.raw.XRangeN(ctx, "{soak/plain}:failures", "-", "+", 1).Result())
		return len(failures) > 0
	})
	pipe := s.raw.Pipeline()
	for range model.KeptSteps {
		for _, stream := range []string{"{soak/plain}:trail", "{soak/plain}:failures"} {
			pipe.XAdd(ctx, &redis.XAddArgs{Stream: stream, Values: failures[0].Values})
		}
	}
	must(pipe.Exec(ctx))
}

// ageCache lets a day pass for the disk cache, which keeps unused modules and code for a week.
func (s *soak) ageCache() {
	for _, pattern := range []string{"cache/*", "cache/modules/*"} {
		for _, path := range must(filepath.Glob(filepath.Join(s.dir, pattern))) {
			if info, err := os.Stat(path); err == nil { // or the host has just removed it
				_ = os.Chtimes(path, time.Time{}, info.ModTime().Add(-24*time.Hour))
			}
		}
	}
}

func (s *soak) replaceTemporaryQueue(round int) {
	s.writeConfig(round + 1)
	check(s.host.Signal(syscall.SIGHUP))
	redistest.Eventually(s.t, "the host to create the next queue", func() bool {
		_, err := s.broker.Queue(s.t.Context(), temporaryQueue(round+1))
		return err == nil
	})
	redistest.Eventually(s.t, "the host to leave the last queue", func() bool {
		return s.try("queue", "delete", temporaryQueue(round), "--yes") == nil
	})
}
