package dashboards

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// The names are such that a dot or a star, taken for a regular expression, selects another's series or none.
const customersConfig = `
namespace: shop.eu
host: {http: %q, drain: 0s}
queues: [{name: pay.v2}, {name: pay-v2, max_delivery_count: 1}]
plugins: [{name: pay.v2, queue: pay.v2, source: commits.wasm}, {name: pay-v2, queue: pay-v2, source: fails.wasm}]
plugin_templates:
  - {name: "eu.tenant-*", max_queue_readers: 2, queue: {jobs: {}, retry: {initial: 0s}, max_delivery_count: 2}}
  - {name: "strict-*", max_queue_readers: 1, queue: {poison_message_handling: {status: on, rollbacks: 2}, retry: {initial: 0s}}}
  - {name: "slow-*", max_queue_readers: 1, queue: {rate_limit: {rate: 1/m}}}
`

// returning is the smallest module. Its handler commits with the status 0, and fails with 1.
func returning(status byte) []byte {
	return append([]byte("\x00asm\x01\x00\x00\x00\x01\x05\x01\x60\x00\x01\x7f\x03\x02\x01\x00\x05\x03\x01\x00\x01"+
		"\x07\x1a\x02\x06memory\x02\x00\x0dparley_handle\x00\x00\x0a\x06\x01\x04\x00\x41"), status, 0x0b)
}

// customers is a host with templates, its operator, and a Prometheus.
type customers struct {
	*testing.T
	prometheus
	admin *admin.Admin
	serve func() (stop func())
}

func (c customers) ok(_ any, err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c customers) send(queue string, n int) {
	c.Helper()
	c.ok(inclient.Store(c.admin.Client()).Send(c.Context(), queue, make([]broker.Outgoing, n)...))
}

func (c customers) await(query string) {
	c.Helper()
	redistest.Eventually(c.T, query, func() bool { return c.returns(query) })
}

// awaitScrapes waits until Prometheus has n more samples of the host.
func (c customers) awaitScrapes(n int) {
	c.Helper()
	const samples = "sum(count_over_time(parley_build_info[1h]))"
	c.await(samples)
	c.await(fmt.Sprint(samples, " >= ", c.values(samples)[""]+float64(n)))
}

// awaitAlerts waits until exactly these fire, each given as its name and its queue.
func (c customers) awaitAlerts(want ...string) {
	c.Helper()
	var got []string
	defer func() {
		if !slices.Equal(got, want) {
			c.Logf("these fire: %q", got)
		}
	}()
	redistest.Eventually(c.T, fmt.Sprint("the alerts ", want), func() bool {
		got = nil
		for alert := range c.values(`ALERTS{alertstate="firing"}`, "alertname", "messaging_destination_name") {
			got = append(got, alert)
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	})
}

func startCustomers(t *testing.T) (c customers, stop func()) {
	dir, redis, page := t.TempDir(), redistest.Start(t).URL(), freeAddr(t)
	c.T = t
	for name, content := range map[string][]byte{"parley.yaml": fmt.Appendf(nil, customersConfig, page), "commits.wasm": returning(0), "fails.wasm": returning(1)} {
		c.ok(nil, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	parley, err := compiled.Parley(t.Context())
	c.ok(nil, err)
	c.serve = func() func() {
		cmd := exec.Command(parley, "serve", "--redis", redis, "-f", filepath.Join(dir, "parley.yaml"))
		start(t, "ready", cmd)
		return func() {
			c.ok(nil, cmd.Process.Signal(syscall.SIGTERM))
			c.ok(nil, cmd.Wait())
		}
	}
	stop = c.serve()
	conn, err := client.Open(t.Context(), client.Options{URL: redis, Namespace: "shop.eu"})
	c.ok(nil, err)
	t.Cleanup(func() { _ = conn.Close() })
	c.admin = admin.New(conn)
	for plugin, status := range map[string]byte{"eu.tenant-good": 0, "eu.tenant-bad": 1, "eu.tenant-leaves": 1, "strict-off": 1, "strict-paused": 0} {
		c.ok(c.admin.DeployPlugin(t.Context(), api.DeployRequest{Plugin: plugin, Module: returning(status), Wait: time.Minute}, nil))
	}
	for _, plugin := range []string{"strict-waits", "slow-a", "slow-b"} { // without a module, their messages wait
		c.ok(c.admin.SetPluginValues(t.Context(), api.PluginValuesRequest{Plugin: plugin, Config: map[string]*string{"k": new("v")}}))
	}
	rules := regexp.MustCompile(`(?m)^( +for): .*$`).ReplaceAllString(read(t, "alerts.yml"), "$1: 0s")
	c.prometheus = startPrometheus(t, strings.NewReplacer("held) > 900", "held) > 3", "[10m]", "[8s]").Replace(rules), page)
	return c, stop
}

// facts say what has happened to the queues of one label: in all, and from arrived on in the second round.
type facts struct {
	ready, stopped, dead, off, paused, finishedJobs, failedJobs, readersMax, perMinute, drainTime float64
	arrived, committed, rolledBack, deadLettered, newJobs                                         float64
}

var happened = map[string]facts{
	"pay.v2":      {readersMax: 4, arrived: 30, committed: 30},
	"pay-v2":      {readersMax: 4, dead: 11, arrived: 10, deadLettered: 10},
	"eu.tenant-*": {readersMax: 6, dead: 24, finishedJobs: 65, failedJobs: 24, arrived: 60, committed: 40, rolledBack: 20, deadLettered: 20, newJobs: 60},
	"strict-*":    {readersMax: 1, ready: 7, stopped: 17, off: 1, paused: 1},
	"slow-*":      {ready: 20, perMinute: 2, drainTime: 600},
}

// span is where the sum of a query's results must lie. No result counts as 0.
type span struct{ least, most float64 }

func exactly(n float64) span { return span{n - 1e-9, n + 1e-9} }

// wantedOf returns what the panels show of some labels, by title and query. Those that it leaves out show nothing, or 0.
func wantedOf(labels []string, window time.Duration) map[string][]span {
	sum := func(of func(facts) float64) (total float64) {
		for _, label := range labels {
			total += of(happened[label])
		}
		return total
	}
	rate := func(n float64) span { return span{0.99 * n / window.Seconds(), 1.5 * n / window.Seconds()} } // Prometheus extrapolates to the ends
	someIf := func(n, most float64) span { return span{min(n, 1e-9), min(n, 1) * most} }
	ready, stopped := sum(func(f facts) float64 { return f.ready }), sum(func(f facts) float64 { return f.stopped })
	committed, deadLettered := sum(func(f facts) float64 { return f.committed }), sum(func(f facts) float64 { return f.deadLettered })
	failed := deadLettered + sum(func(f facts) float64 { return f.rolledBack })
	dead, newJobs, attempts := sum(func(f facts) float64 { return f.dead }), sum(func(f facts) float64 { return f.newJobs }), committed+failed
	paused, readersMax := sum(func(f facts) float64 { return f.paused }), sum(func(f facts) float64 { return f.readersMax })
	took, age, positive, anything := someIf(attempts, 100), someIf(ready, 600), span{1e-9, math.Inf(1)}, span{0, math.Inf(1)}
	return map[string][]span{
		"Messages that wait": {exactly(ready + stopped)}, "Messages that wait, by queue": {exactly(ready + stopped)},
		"Messages by state": {exactly(ready + stopped + dead)}, "Dead letters": {exactly(dead)}, "Dead letters by reason": {exactly(dead)},
		"Queues off": {exactly(paused + sum(func(f facts) float64 { return f.off }))}, "Paused queues": {exactly(paused)},
		"Oldest message": {age}, "Age of the oldest message": {age}, "Messages that wait and their age": {age},
		"Age of the oldest dead letter": {someIf(dead, 600)}, "New dead letters by reason": {{dead, 1.5 * dead}},
		"Jobs by status":         {exactly(sum(func(f facts) float64 { return f.finishedJobs }))},
		"Failed jobs by version": {exactly(sum(func(f facts) float64 { return f.failedJobs }))},
		"Finished jobs":          {rate(newJobs)}, "Job duration, p95": {someIf(newJobs, 100)},
		"Arrived and handled": {rate(sum(func(f facts) float64 { return f.arrived })), rate(committed)},
		"Deliveries a second": {rate(attempts)}, "Deliveries by outcome": {rate(attempts)}, "Deliveries by type": {rate(attempts)},
		"Failures": {{0.85 * failed / max(attempts, 1), 1.15 * failed / max(attempts, 1)}}, "Failures by reason": {rate(failed)}, "Failures by type": {rate(failed)},
		"Canary and stable: failures": {{0.85 * failed / max(attempts, 1), 1.15 * failed / max(attempts, 1)}}, "Canary and stable: duration, p95": {took}, // outside a trial
		"95 % take at most": {took}, "How long the handler runs": {took, took, took}, "How long attempts take": {took, took, took},
		"Where the time goes": {took, took}, "Duration by type, p95": {took}, "Time in the queue, p50": {took}, "Time in the queue, p95": {took},
		"Attempts that failed for good": {someIf(deadLettered, 100)}, "Work of an attempt": {{0, 100}},
		"Deliveries and the rate limit":   {exactly(sum(func(f facts) float64 { return f.perMinute }) / 60)},
		"Time to drain at the rate limit": {exactly(sum(func(f facts) float64 { return f.drainTime }))},
		"Readers":                         {{0, readersMax}, exactly(readersMax)}, "Readers against their maximum": {{0, readersMax + 2}, exactly(readersMax)},
		"State of activation": {someIf(readersMax, 4)}, "Compiling": {someIf(readersMax, 100)}, "Instances": {anything, anything},
		"Hosts": {exactly(1)}, "Versions": {exactly(1)}, "Memory of Redis": {positive}, "How long scripts take": {positive},
		"Memory of hosts": {positive}, "CPU of hosts": {anything},
	}
}

// checkPanels compares each query, for each choice of the variables, with what has happened in the window that ends now.
func (c customers) checkPanels(since time.Time) {
	now := time.Now()
	window := now.Sub(since)
	for _, b := range boards(c.T) {
		seen := map[string]bool{}
		for _, chosen := range c.choices(b) {
			labels := strings.Split(chosen["queue:values"], "\n")
			if plugin, has := chosen["plugin:values"]; has {
				labels = []string{plugin} // each plugin has the name of its queue
			}
			seen[labels[0]] = true
			wanted := wantedOf(labels, window)
			for _, panel := range b.Panels {
				for i, target := range panel.Targets {
					if target.Datasource.Type != "prometheus" {
						continue
					}
					want, got := exactly(0), c.sumAt(chosen.fill(target.Expr, window), now)
					if i < len(wanted[panel.Title]) {
						want = wanted[panel.Title][i]
					}
					if got < want.least || got > want.most {
						c.Errorf("%s, %s, query %d, for %s: got %g, want %g to %g", b.Title, panel.Title, i+1, labels, got, want.least, want.most)
					}
				}
			}
		}
		if len(seen) != len(happened) {
			c.Errorf("%s offers only %v", b.Title, seen)
		}
	}
}

func TestPanelsAndAlertsAreRightForTemplates(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	t.Parallel()
	c, stop := startCustomers(t)
	c.awaitScrapes(1)
	c.ok(nil, inclient.Store(c.admin.Client()).SetStatus(t.Context(), "strict-paused", broker.QueueReceiveDisabled))
	for queue, n := range map[string]int{ // the first round makes the series of failures, which no rate can see before their first sample
		"pay.v2": 1, "pay-v2": 1, "eu.tenant-good": 1, "eu.tenant-bad": 1, "eu.tenant-leaves": 3, "strict-off": 6, "strict-paused": 11, "strict-waits": 7, "slow-a": 10, "slow-b": 10,
	} {
		c.send(queue, n)
	}
	c.await(`sum(parley_queue_dead_letters) == 5 and sum(parley_queue_off) == 1 and sum(parley_queue_arrivals_total) == 51`)
	c.awaitScrapes(1)
	secondRound := time.Now()
	c.awaitScrapes(2)
	for queue, n := range map[string]int{"pay.v2": 30, "pay-v2": 10, "eu.tenant-good": 40, "eu.tenant-bad": 20} {
		c.send(queue, n)
	}
	c.await(`sum(parley_queue_dead_letters) == 35 and sum(parley_queue_jobs{parley_state="completed"}) == 41 and sum(parley_queue_arrivals_total) == 151`)
	c.await(`ALERTS{alertname="ParleyDeadLettersArrive",messaging_destination_name="eu.tenant-*"}`)
	c.awaitScrapes(4)
	c.checkPanels(secondRound)

	// The customer that is OFF does not silence the wait of another, and two backlogs of ten minutes are not one of twenty.
	lasting := []string{"ParleyMessagesWaitLong,slow-*", "ParleyMessagesWaitLong,strict-*", "ParleyQueueOff,strict-*"}
	c.awaitAlerts(lasting...)

	deleted := time.Now()
	c.ok(nil, c.admin.DeletePlugin(t.Context(), "eu.tenant-leaves"))
	c.await(`sum(parley_queue_dead_letters) == 32`)
	stop()
	c.serve()
	c.await(fmt.Sprintf(`process_uptime_seconds < time() - %d`, deleted.Unix()))
	c.awaitScrapes(2)
	window := time.Since(deleted).Milliseconds()
	if got := c.values(fmt.Sprintf(`increase({__name__=~"parley_queue_dead_letters_added_total"}[%dms]) > 0`, window), "messaging_destination_name"); len(got) > 0 {
		t.Errorf("a deletion and a restart count as new dead letters: %v", got)
	}
	c.awaitAlerts(lasting...)

	// Now only the stopped customers of strict-* have messages, and one of slow-* needs twenty minutes.
	c.ok(nil, c.admin.DeletePlugin(t.Context(), "strict-waits"))
	c.send("slow-a", 10)
	c.send("eu.tenant-bad", 1)
	c.await(`ALERTS{alertname="ParleyDeadLettersArrive",messaging_destination_name="eu.tenant-*"}`)
	c.awaitAlerts("ParleyMessagesWaitLong,slow-*", "ParleyQueueOff,strict-*", "ParleyRateLimitBacklog,slow-*")
}
