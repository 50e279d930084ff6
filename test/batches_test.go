package test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/plugin/rollout"
	"parley/internal/runner/postgres"
	"parley/internal/server"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// batchLog records the bodies of each batch that a handler gets.
type batchLog struct {
	mu      sync.Mutex
	batches []string
	keys    map[string][]string // by body
}

func (l *batchLog) around(each func(*parley.Message) error) parley.BatchFunc {
	l.keys = map[string][]string{}
	return func(_ context.Context, batch []*parley.Message) (err error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		var bodies []string
		for _, m := range batch {
			body := string(m.Body)
			bodies, l.keys[body], err = append(bodies, body), append(l.keys[body], m.Key("k")), errors.Join(err, each(m))
		}
		l.batches = append(l.batches, strings.Join(bodies, "+"))
		return err
	}
}

func (l *batchLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.batches, " ")
}

func startBatching(t *testing.T, queue string, h parley.Handler, options ...parley.HandlerOption) (*parley.Client, *parley.Server, error) {
	c := must(parley.OpenEmbedded(t.Context(), parley.Options{}))
	t.Cleanup(func() { _ = c.Close() })
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: "host: {lease: 1s}\nqueues: [{name: in, retry: {initial: 0s}" + queue + "}]"})
	s.Handle("in", h, append(options, parley.Concurrency(1))...)
	t.Cleanup(func() { _ = s.Shutdown(context.Background()) })
	return c, s, s.Start(t.Context())
}

func sendBodies(t *testing.T, c *parley.Client, bodies ...string) {
	var all []broker.Outgoing
	for _, body := range bodies {
		all = append(all, broker.Outgoing{MessageID: body, Body: []byte(body)})
	}
	must(inclient.Store(c).Send(t.Context(), "in", all...))
}

func awaitCounts(t *testing.T, c *parley.Client, what string, holds func(broker.Counts) bool) {
	t.Helper()
	redistest.Eventually(t, what, func() bool { return holds(must(inclient.Store(c).Queue(t.Context(), "in")).Counts) })
}

func TestOneBadMessageOfABatchFailsAlone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fail            func(*parley.Message) error
		batches, reason string
	}{
		"retry":               {func(m *parley.Message) error { return m.Retry(errors.New("no")) }, "a+bad+c bad", model.ReasonMaxDeliveryCount},
		"dead letter":         {func(m *parley.Message) error { return m.DeadLetter("Bad", "") }, "a+bad+c", "Bad"},
		"error":               {func(*parley.Message) error { return errors.New("no") }, "a+bad+c a bad c", model.ReasonMaxDeliveryCount},
		"error of DeadLetter": {func(*parley.Message) error { return parley.DeadLetter("Bad", "") }, "a+bad+c a bad c", "Bad"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log batchLog
			client, _, err := startBatching(t, ", max_delivery_count: 2", log.around(func(m *parley.Message) error {
				if string(m.Body) == "bad" {
					return c.fail(m)
				}
				return nil
			}), parley.Top(3), parley.BatchWait(time.Minute))
			check(err)
			sendBodies(t, client, "a", "bad", "c")
			awaitCounts(t, client, "only a dead letter", func(n broker.Counts) bool { return n.DeadLetter == 1 && n.Total == 1 })
			dead := must(inclient.Store(client).Peek(t.Context(), "in/$DeadLetterQueue", 0, 9))[0]
			ran, want := strings.Fields(log.String()), strings.Fields(c.batches)
			slices.Sort(ran[1:])
			if !slices.Equal(ran, want) || dead.MessageID != "bad" || dead.Dead.Reason != c.reason {
				t.Errorf("the batches are %q, and %s died of %s", ran, dead.MessageID, dead.Dead.Reason)
			}
			if keys := slices.Compact(log.keys["bad"]); len(keys) != 1 || keys[0] == log.keys["a"][0] {
				t.Errorf("the keys are %v", log.keys)
			}
		})
	}
}

// settling is a version of a plugin that stages the effects of a function.
type settling struct {
	host.Runner
	digest  string
	effects func(*model.Unit) []model.Effect
}

func (s settling) Digest() string { return s.digest }

func (s settling) Run(_ context.Context, inv *host.Invocation) host.Result {
	return host.Result{Settlement: model.Settlement{Unit: inv.Unit, Effects: s.effects(inv.Unit)}}
}

func TestTheStableVersionGetsOnlyTheMessagesThatACanaryFails(t *testing.T) {
	t.Parallel()
	bury := model.Effect{Kind: model.EffectDeadLetter, Index: 1, Reason: "Bad"}
	impossible := model.Effect{Kind: model.EffectCancelTimer, Conversation: "00000002-0000-8000-8000-00000000beef"}
	allFailed := model.Tally{Units: 3, Failed: 3, FailedPairs: 6, FailedAlong: 2}
	for name, c := range map[string]struct {
		effects []model.Effect
		stable  string
		counts  model.Tally
	}{
		"a dead letter":                  {[]model.Effect{bury}, "b", model.Tally{Units: 3, Failed: 1}},
		"a rejected commit":              {[]model.Effect{impossible}, "abc", allFailed},
		"a retry, and a rejected commit": {[]model.Effect{{Kind: model.EffectRetry, Index: 1}, impossible}, "abc", allFailed},
		"a dead letter, and a write":     {[]model.Effect{bury, impossible}, "abc", model.Tally{Units: 3, Failed: 1, Discarded: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x, ran := newTracedHosts(t), make(chan string, 9)
			s := x.start("queues: [{name: in, max_delivery_count: 1, retry: {initial: 0s}}]", server.Handler{
				Queue: "in", Top: 3, BatchWait: new(time.Minute), Concurrency: 1, Handler: new(batchLog).around(nil),
			})
			native := must(s.Host().SetRunner("in", settling{}))
			canary := rollout.NewCanary(settling{native, "old", func(u *model.Unit) []model.Effect {
				ran <- u.Messages[0].MessageID
				return nil
			}}, settling{native, "new", func(*model.Unit) []model.Effect { return slices.Clone(c.effects) }}, 1)
			must(s.Host().SetRunner("in", canary))
			for _, id := range []string{"a", "b", "c"} {
				x.send(id, "", nil)
			}
			redistest.Eventually(t, "the queue to drain", func() bool {
				return must(inclient.Store(s.Client()).Queue(t.Context(), "in")).Counts.Total == 0
			})
			x.stop()
			close(ran)
			var ids []string
			for id := range ran {
				ids = append(ids, id)
			}
			slices.Sort(ids)
			if got := canary.Trial().Canary; got != c.counts || strings.Join(ids, "") != c.stable {
				t.Errorf("the canary has %+v, and the stable version has got %q", got, ids)
			}
		})
	}
}

func TestAWaitingBatchOutlastsTheLeaseAndRunsWhenItIsDue(t *testing.T) {
	t.Parallel()
	const wait = 2500 * time.Millisecond
	var log batchLog
	c, _, err := startBatching(t, "", log.around(func(m *parley.Message) error {
		if m.DeliveryCount > 0 {
			t.Errorf("%s has failed before", m.Body)
		}
		return nil
	}), parley.Top(10), parley.BatchWait(wait))
	check(err)
	start := time.Now()
	sendBodies(t, c, "a")
	awaitCounts(t, c, "the reader to hold it", func(n broker.Counts) bool { return n.Ready == 0 })
	sendBodies(t, c, "b")
	awaitCounts(t, c, "the commit", func(n broker.Counts) bool { return n.Total == 0 })
	if log.String() != "a+b" || time.Since(start) < wait {
		t.Errorf("the batches are %q after %v", log.String(), time.Since(start))
	}
}

func TestAShutdownReleasesTheMessagesThatWaitForABatch(t *testing.T) {
	t.Parallel()
	var log batchLog
	c, s, err := startBatching(t, "", log.around(func(*parley.Message) error { return nil }), parley.Top(10), parley.BatchWait(5*time.Minute))
	check(err)
	sendBodies(t, c, "a", "b")
	awaitCounts(t, c, "the reader to hold them", func(n broker.Counts) bool { return n.Ready == 0 })
	check(s.Shutdown(t.Context()))
	if left := must(inclient.Store(c).Peek(t.Context(), "in", 0, 9)); len(left) != 2 || left[0].DeliveryCount != 0 || log.String() != "" {
		t.Errorf("left: %+v; ran: %q", left, log.String())
	}
}

func TestTopAloneJoinsNoPlainMessages(t *testing.T) {
	t.Parallel()
	var log batchLog
	c, _, err := startBatching(t, "", log.around(func(*parley.Message) error { return nil }), parley.Top(10))
	check(err)
	sendBodies(t, c, "a", "b")
	awaitCounts(t, c, "the commits", func(n broker.Counts) bool { return n.Total == 0 })
	if log.String() != "a b" {
		t.Errorf("the batches are %q", log.String())
	}
}

func TestTopAloneAdvisesBatchWait(t *testing.T) {
	t.Parallel()
	c, logFile := must(parley.OpenEmbedded(t.Context(), parley.Options{})), must(os.Create(t.TempDir()+"/log"))
	defer func() { check(errors.Join(c.Close(), logFile.Close())) }()
	s := parley.NewServer(c, parley.ServerOptions{Logger: slog.New(slog.NewTextHandler(logFile, nil)), Config: "queues: [{name: in}]"})
	s.Handle("in", parley.HandlerFunc(func(context.Context, *parley.Message) error { return nil }), parley.Top(10))
	check(s.Start(t.Context()))
	sendBodies(t, c, slices.Repeat([]string{"m"}, 200)...)
	awaitCounts(t, c, "the commits", func(n broker.Counts) bool { return n.Total == 0 })
	check(s.Shutdown(context.Background()))
	if log := string(must(os.ReadFile(logFile.Name()))); strings.Count(log, "batch_wait joins them") != 1 {
		t.Errorf("the log is %s", log)
	}
}

func TestANativeHandlerCannotTakeBatchesOfJobsOrTenants(t *testing.T) {
	t.Parallel()
	for queue, want := range map[string]string{", jobs: {}": "job queue", ", fairness: {key: tenant}": "fairness", "": "must be 2 to 1000, got 1"} {
		_, _, err := startBatching(t, queue, new(batchLog).around(nil), parley.BatchWait(0))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %q: got %v, want %q", queue, err, want)
		}
	}
}

func TestABatchIsOneSpanThatEachMessagesTraceLeadsTo(t *testing.T) {
	t.Parallel()
	const size = 150 // more than a span's usual links
	x := newTracedHosts(t)
	s := x.start("queues: [{name: in, retry: {initial: 1h, max: 1h}}, {name: out}]", server.Handler{
		Queue: "in", Top: size, BatchWait: new(time.Minute), Concurrency: 1,
		Handler: parley.BatchFunc(func(_ context.Context, batch []*parley.Message) error {
			return errors.Join(batch[0].Send("out", parley.Outgoing{}), batch[7].Retry(errors.New("not now")))
		}),
	})
	traceOf := func(i int) string { return fmt.Sprintf("%032x", i+1) }
	for i := range size {
		x.send(fmt.Sprint("m", i), "", map[string]string{broker.PropertyTraceparent: "00-" + traceOf(i) + "-00000000000000aa-01"})
	}
	attemptIn := func(id string) (found api.TraceStep) {
		redistest.Eventually(t, "the attempt of "+id, func() bool {
			steps, _ := admin.New(s.Client()).Trace(t.Context(), api.TraceRequest{ID: id}, nil)
			i := slices.IndexFunc(steps, func(s api.TraceStep) bool { return s.Step == "attempt" })
			if i >= 0 {
				found = steps[i]
			}
			return i >= 0
		})
		return found
	}
	first, retried, last := attemptIn("m0"), attemptIn("m7"), attemptIn(traceOf(size-1))
	if first.Outcome != "committed" || retried.Outcome != "retried" || !strings.Contains(retried.Text, "not now") || last.TraceID != first.TraceID {
		t.Errorf("the attempts are %+v, %+v and %+v", first, retried, last)
	}
	if first.Wait <= last.Wait {
		t.Errorf("the first message has waited %v s, and the last %v s", first.Wait, last.Wait)
	}
	waits, failed := x.count("parley_queue_wait_duration_seconds_count", `"in"`), x.count("parley_message_type_deliveries_total", "rolled_back")
	if waits != size || failed != 1 {
		t.Errorf("the metrics count %d waits and %d failures", waits, failed)
	}
	sent := must(inclient.Store(s.Client()).Peek(t.Context(), "out", 0, 1))[0]
	x.stop()
	spans := x.named("process in")
	if len(spans) != 1 || len(spans[0].Links) != size || !strings.Contains(sent.Properties[broker.PropertyTraceparent], spans[0].SpanContext.TraceID().String()) {
		t.Fatalf("got %d spans, the first with %d links, and a send with %v", len(spans), len(spans[0].Links), sent.Properties)
	}
}

func TestTheEventsExampleFindsTheBadRows(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	t.Parallel()
	const example = "../plugins/examples/events"
	pg := pgtest.Shared(t).NewDatabase(t, string(must(os.ReadFile(example+"/schema.sql"))))
	c := openAt(t, redistest.Borrow(t).URL())
	must(postgres.Migrate(t.Context(), pg.OwnerURL, c.Namespace(), pg.Name, false))
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: fmt.Sprintf(`
host: {cache: %q}
databases: [{name: metrics, url: "file:%s"}]
queues: [{name: in, max_delivery_count: 1000, retry: {initial: 50ms, max: 50ms}}]
plugins: [{name: events, queue: in, source: %q, top: 100, batch_wait: 1m, capabilities: ["database:metrics"]}]`,
		compiled.Dir(), fileWith(t, pg.URL), compiled.PluginFile(t, example))})
	check(s.Start(t.Context()))
	defer func() { check(s.Shutdown(context.Background())) }()
	bodies := slices.Repeat([]string{`{"device": "boiler", "reading": 1}`}, 100)
	bodies[17], bodies[60] = `{"device": "boiler", "reading": -1}`, `{"device": "pump", "reading": 2}`
	sendBodies(t, c, bodies...)
	awaitCounts(t, c, "a dead letter and a retry", func(n broker.Counts) bool { return n.DeadLetter == 1 && n.Total == 2 })
	pgtest.Exec(t, pg.OwnerURL, "INSERT INTO devices VALUES ('pump')")
	awaitCounts(t, c, "the retry to commit", func(n broker.Counts) bool { return n.Total == 1 })
	if got := pgtest.Exec(t, pg.OwnerURL, "SELECT count(*) || ' of ' || sum(reading) FROM events"); got != "99 of 100" {
		t.Errorf("the table has %s", got)
	}
}
