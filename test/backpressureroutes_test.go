package test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/broker"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

const (
	// routeHostVariable makes the test binary a host of a drawnRoute. It has the seed and the URL of Redis.
	routeHostVariable = "PARLEY_TEST_ROUTE_HOST"

	routeMemory = 16 << 20
	unitBytes   = 48 << 10 // that a source sends for each of its messages
)

// rowSizes has the least and the greatest size of the rows of each source.
var rowSizes = map[string][2]int{"small": {1000, 4000}, "mixed": {20, unitBytes / 2}, "large": {unitBytes, unitBytes}}

// drawnRoute leads the rows of all sources to the queue out.
type drawnRoute struct {
	seed           uint64
	queues, topics []map[string]any
	first          string
	passers        map[string]string // a queue whose handler passes each message on → where to
	forwards       map[string]string // the same for a queue or topic that forwards
}

// drawRoute has each kind of stage once, in an order of the seed's choice.
func drawRoute(seed uint64) *drawnRoute {
	dice := rand.New(rand.NewPCG(seed, 0))
	bounded := func(name string) map[string]any {
		return map[string]any{"name": name, "max_size": 64 << (10 + dice.IntN(4)), "max_message_size": 64 << 10}
	}
	consumed := func(name string) map[string]any {
		queue := bounded(name)
		queue["on_full_target"], queue["retry"] = "wait", map[string]any{"initial": "0s"}
		return queue
	}
	r := &drawnRoute{seed: seed, first: "out", queues: []map[string]any{bounded("out")}, passers: map[string]string{}, forwards: map[string]string{}}
	stages := []func(name, next string){
		func(name, next string) { r.queues, r.passers[name] = append(r.queues, consumed(name)), next },
		func(name, next string) {
			r.queues, r.forwards[name] = append(r.queues, map[string]any{"name": name, "forward_to": next}), next
		},
		func(name, next string) {
			r.forwards[name] = next
			r.topics = append(r.topics, map[string]any{"name": name, "subscriptions": []any{map[string]any{"name": "on", "forward_to": next}}})
		},
		func(name, next string) {
			subscription := consumed("handled")
			delete(subscription, "max_message_size") // it has its topic's
			r.topics = append(r.topics, map[string]any{"name": name, "max_message_size": 64 << 10, "subscriptions": []any{subscription}})
			r.passers[broker.FormatSubscriptionPath(name, "handled")] = next
		},
	}
	for _, kind := range dice.Perm(len(stages)) {
		name := fmt.Sprint("stage-", kind)
		stages[kind](name, r.first)
		r.first = name
	}
	for source := range rowSizes {
		r.queues = append(r.queues, map[string]any{"name": source, "on_full_target": "wait", "retry": map[string]any{"initial": "0s"}})
	}
	return r
}

func (r *drawnRoute) config() string {
	return string(must(json.Marshal(map[string]any{"host": map[string]any{"lease": "2s"}, "queues": r.queues, "topics": r.topics})))
}

// rowsOf returns the sizes of the rows that a source sends for one message.
func (r *drawnRoute) rowsOf(source string, unit int) (sizes []int) {
	dice, bounds := rand.New(rand.NewPCG(r.seed, uint64(unit))), rowSizes[source]
	for total := 0; total < unitBytes; total += sizes[len(sizes)-1] {
		sizes = append(sizes, bounds[0]+dice.IntN(bounds[1]-bounds[0]+1))
	}
	return sizes
}

func runRouteHost(description string) {
	seed, url, _ := strings.Cut(description, " ")
	r := drawRoute(must(strconv.ParseUint(seed, 10, 64)))
	s := parley.NewServer(must(parley.Open(ctx, parley.Options{URL: url})), parley.ServerOptions{Logger: quiet, Config: r.config()})
	for source := range rowSizes {
		s.HandleFunc(source, func(_ context.Context, m *parley.Message) error {
			unit := must(strconv.Atoi(string(m.Body)))
			for row, size := range r.rowsOf(source, unit) {
				body := make([]byte, size)
				copy(body, fmt.Sprintf("%d.%d ", unit, row))
				if err := m.Send(r.first, parley.Outgoing{SessionID: source, Body: body}); err != nil {
					return err
				}
			}
			return nil
		}, parley.Concurrency(1))
	}
	for queue, next := range r.passers {
		s.HandleFunc(queue, func(_ context.Context, m *parley.Message) error {
			return m.Send(next, parley.Outgoing{SessionID: m.SessionID, Body: m.Body})
		}, parley.Concurrency(1))
	}
	check(s.Run(ctx))
}

func startRouteHost(t *testing.T, seed uint64, url string) (kill func()) {
	host := exec.CommandContext(t.Context(), must(os.Executable()))
	host.Env, host.Stderr = append(os.Environ(), fmt.Sprint(routeHostVariable, "=", seed, " ", url)), os.Stderr
	check(host.Start())
	kill = func() { _, _ = host.Process.Kill(), host.Wait() }
	t.Cleanup(kill)
	return kill
}

// sourceProgress is the row of a source that must arrive next.
type sourceProgress struct {
	unit, row int
	passedBy  int // bytes of other sources since its last row
}

func TestTenTimesRedisArrivesAlongAnyRouteThroughAKill(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	seed := rand.Uint64N(1_000_000)
	if given, err := strconv.ParseUint(os.Getenv("SEED"), 10, 64); err == nil {
		seed = given
	}
	t.Logf("SEED=%d: %s", seed, drawRoute(seed).config())
	limit := redistest.MaxMemory(strconv.Itoa(routeMemory))
	t.Run("one server", func(t *testing.T) {
		server := redistest.Start(t, limit)
		floodRoute(t, seed, server.URL(), server)
	})
	t.Run("cluster", func(t *testing.T) {
		cluster := redistest.StartCluster(t, limit)
		floodRoute(t, seed, clusterURL(cluster), cluster.Nodes...)
	})
}

func floodRoute(t *testing.T, seed uint64, url string, nodes ...*redistest.Server) {
	r, c := drawRoute(seed), openAt(t, url)
	applyConfig(c, r.config())
	units, progress := 10*routeMemory/unitBytes/len(rowSizes)+1, map[string]*sourceProgress{}
	for source := range rowSizes {
		messages := make([]broker.Outgoing, units)
		for unit := range messages {
			messages[unit] = broker.Outgoing{SessionID: source, Body: fmt.Append(nil, unit)}
		}
		must(inclient.Store(c).Send(ctx, source, messages...))
		progress[source] = &sourceProgress{}
	}
	kill, usedMemory := startRouteHost(t, seed, url), memoryOfFullest(t, nodes)
	for source := range rowSizes { // nothing is consumed until the wait has reached back to each
		awaitHold(t, c, source, "full_target", r.fullQueue())
	}
	total, mostMemory, longestWait := 0, 0, 0
	for len(progress) > 0 {
		var got []broker.Message
		mostMemory = max(mostMemory, usedMemory())
		redistest.Eventually(t, "more rows", func() bool { got = consumeSome(c, "out", 50); return len(got) > 0 })
		for _, m := range got {
			next := progress[m.SessionID]
			if name, _, _ := strings.Cut(string(m.Body[:20]), " "); next == nil || name != fmt.Sprint(next.unit, ".", next.row) {
				t.Fatalf("%s has row %s in the place of %+v", m.SessionID, name, next)
			}
			for _, other := range progress {
				other.passedBy += len(m.Body)
				longestWait = max(longestWait, other.passedBy)
			}
			next.row, next.passedBy = next.row+1, 0
			if next.row == len(r.rowsOf(m.SessionID, next.unit)) {
				next.unit, next.row = next.unit+1, 0
			}
			if next.unit == units {
				delete(progress, m.SessionID)
			}
			total += len(m.Body)
		}
		if kill != nil && total > 5*routeMemory {
			kill()
			kill = nil
			<-time.After(5 * time.Second) // its leases end, so that no source waits for one while the others pass
			startRouteHost(t, seed, url)
		}
	}
	t.Logf("%d MiB arrived; Redis used at most %d KiB, and a source was passed by at most %d KiB", total>>20, mostMemory>>10, longestWait>>10)
	if mostMemory >= routeMemory || longestWait > routeMemory {
		t.Errorf("both must stay below %d KiB", routeMemory>>10)
	}
	redistest.Eventually(t, "nothing to be left", func() bool {
		var left int64
		for _, q := range must(admin.New(c).Queues(ctx)) {
			left += q.Counts.Total + q.Counts.DeadLetter + q.Counts.TransferDeadLetter
		}
		return left == 0
	})
}

// fullQueue returns the first queue on the route that keeps messages.
func (r *drawnRoute) fullQueue() string {
	for name := r.first; ; name = r.forwards[name] {
		if subscription := broker.FormatSubscriptionPath(name, "handled"); r.passers[subscription] != "" {
			return subscription
		}
		if r.forwards[name] == "" {
			return name
		}
	}
}

func applyConfig(c *parley.Client, text string) {
	must(inclient.Store(c).Apply(ctx, must(must(config.Parse("test", []byte(text))).Definitions(func(string) bool { return false })), false))
}

func memoryOfFullest(t *testing.T, nodes []*redistest.Server) func() int {
	var clients []redistest.Client
	for _, node := range nodes {
		clients = append(clients, node.Client(t))
	}
	return func() (most int) {
		for _, client := range clients {
			_, after, _ := strings.Cut(must(client.Info(ctx, "memory").Result()), "used_memory:")
			most = max(most, must(strconv.Atoi(strings.Fields(after)[0])))
		}
		return most
	}
}

func TestACycleThroughATopicAndAForwardIsNamed(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const file = "{queues: [{name: old, forward_to: news}], " +
		"topics: [{name: news, max_message_size: 100, subscriptions: [{name: echo, max_size: 200, on_full_target: wait}]}]}"
	c, echo := openAt(t, redistest.StartEmbedded(t).URL()), broker.FormatSubscriptionPath("news", "echo")
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: file})
	s.HandleFunc(echo, func(_ context.Context, m *parley.Message) error {
		check(m.Send("old", parley.Outgoing{Body: m.Body}))
		return m.Send("old", parley.Outgoing{Body: m.Body})
	})
	startServer(t, s)
	must(inclient.Store(c).Send(ctx, "old", broker.Outgoing{Body: make([]byte, 100)}))
	redistest.Eventually(t, "the cycle to be named", func() bool {
		held := must(admin.New(c).Queue(ctx, echo)).HeldBack
		return held != nil && strings.Contains(held.Detail, "news → "+echo+" → old → news")
	})
}
