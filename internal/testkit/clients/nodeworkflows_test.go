//go:build clients

package clients

import (
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/testkit/apitest"
	"parley/internal/testkit/redistest"
)

func TestNodeWorkflows(t *testing.T) {
	folder := install(t)
	namespace := apitest.NewNamespace(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	env := []string{"PARLEY_URL=" + namespace.Serve(anyPort).URL, "PARLEY_TOKEN=" + namespace.Token}
	t.Run("edges", func(t *testing.T) {
		run(t, folder, env, "timeout", "150", "node", "--test-reporter=spec", "workflows.test.js")
	})
	t.Run("fidelity", func(t *testing.T) {
		t.Parallel()
		run(t, folder, env, "timeout", "150", "node", "--test-reporter=spec", "fidelity.test.js")
	})
	t.Run("kills", func(t *testing.T) { ordersSurviveKills(t, folder) })
}

// ordersSurviveKills kills workers, hosts and Redis in turn. Each order must complete or be undone, with each effect once.
func ordersSurviveKills(t *testing.T, folder string) {
	orders, kills := 1000, 9
	if testing.Short() {
		orders, kills = 300, 3
	}
	const queues = "queues: [{name: orders, jobs: {}, lock_duration: 2s, max_delivery_count: 100, retry: {initial: 10ms, max: 50ms}}, {name: ledger}]"
	server := redistest.Start(t, redistest.Persistent())
	namespace := apitest.NewNamespace(t, server.URL(), "shop")
	configs := []string{fixedPort(t) + queues, fixedPort(t) + queues}
	hosts := []*apitest.Host{namespace.Serve(configs[0]), namespace.Serve(configs[1])}
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: server.URL(), Namespace: "shop"})
	must(t, err)
	defer b.Close()
	for i := range orders {
		_, err := b.Send(t.Context(), "orders", broker.Outgoing{MessageID: strconv.Itoa(i), Body: []byte(strconv.Itoa(i))})
		must(t, err)
	}
	awaitEnded := func(least int) (ended int) {
		redistest.Eventually(t, fmt.Sprint(least, " finished orders"), func() bool {
			page, _ := b.ListJobs(t.Context(), "orders", "", "", 1) // Redis may be loading
			ended = int(page.Counts[broker.JobCompleted] + page.Counts[broker.JobFailed])
			return ended >= least
		})
		return ended
	}
	command := []string{"env", "PARLEY_TOKEN=" + namespace.Token, "node", "orders.js", hosts[0].URL, hosts[1].URL}
	workers := []*driver{startDriver(t, folder, command), startDriver(t, folder, command)}
	for kill := range kills {
		if awaitEnded((kill+1)*orders/(kills+3)) == orders {
			t.Fatal("the orders ended before kill", kill)
		}
		switch i := kill % 2; kill % 3 {
		case 0:
			workers[i].kill()
			workers[i] = startDriver(t, folder, command)
		case 1:
			server.Kill(t)
			server.Restart(t)
		default:
			hosts[i].Kill()
			hosts[i] = namespace.Serve(configs[i])
		}
	}
	awaitEnded(orders)

	ledger := map[string][]string{}
	for from := int64(0); ; {
		page, err := b.Peek(t.Context(), "ledger", from, 250)
		if must(t, err); len(page) == 0 {
			break
		}
		for _, m := range page {
			id, what, _ := strings.Cut(string(m.Body), " ")
			ledger[id], from = append(ledger[id], what), m.SequenceNumber+1
		}
	}
	for i := range orders {
		got, want := ledger[strconv.Itoa(i)], "charge reserve ship"
		if i%5 == 0 {
			want = "charge reserve restock refund"
		}
		if slices.Sort(got[:min(2, len(got))]); strings.Join(got, " ") != want {
			t.Errorf("order %d has %q, want %s", i, got, want)
		}
	}
	namespace.Run("audit")
}

// BenchmarkParallelSteps times a job of five parallel steps of 1 s, from its start to its result. The target is 1.5 s.
func BenchmarkParallelSteps(b *testing.B) {
	const program = `import { setTimeout as delay } from "node:timers/promises";
		import { Client } from "parley-client";
		const parley = new Client();
		const worker = parley.workflow("q", (w) => Promise.all([1, 2, 3, 4, 5].map(() => w.step("wait", () => delay(1000)))));
		const start = Date.now();
		await (await parley.startJob("q", 0)).result();
		process.stdout.write(Date.now() - start + "");
		await worker.close();`
	namespace := apitest.NewNamespace(b, redistest.Shared(b).URL(), redistest.Namespace(b))
	host, slowest := namespace.Serve(anyPort+"queues: [{name: q, jobs: {}}]"), 0
	for b.Loop() {
		node := exec.Command("env", "PARLEY_URL="+host.URL, "PARLEY_TOKEN="+namespace.Token, "node", "--input-type=module", "-e", program)
		node.Dir = root + "clients/node" // as make test-clients has built it
		out, err := node.Output()
		must(b, err)
		took, err := strconv.Atoi(string(out))
		must(b, err)
		slowest = max(slowest, took)
	}
	b.ReportMetric(float64(slowest), "slowest-ms")
}
