package test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/runner/postgres"
	"parley/internal/server"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/tracing"
)

func TestOneSlowStatementAmongManyIsInEveryTrace(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const statements, slow = 10_000, "SELECT pg_sleep(0.5)"
	x, pg := newTracedHosts(t), pgtest.Start(t).NewDatabase(t, shopTables)
	defer x.stop()
	must(postgres.Migrate(t.Context(), pg.OwnerURL, x.redis.Namespace, pg.Name, false))
	handle := func(ctx context.Context, m *parley.Message) error {
		for _, text := range slices.Insert(slices.Repeat([]string{"SELECT 1"}, statements-1), statements/2, slow) {
			if _, err := m.Tx().Exec(ctx, text); err != nil {
				return err
			}
		}
		return nil
	}
	s := x.start(fmt.Sprintf(`host: {api: {listen: "127.0.0.1:0"}}
databases: [{name: shop, url: "file:%s"}]
queues: [{name: in, jobs: {}}]`, fileWith(t, pg.URL)), server.Handler{Queue: "in", Database: "shop", Timeout: 10 * time.Minute, Handler: parley.HandlerFunc(handle)})
	x.send("import", "", nil)
	x.await("import", broker.JobCompleted, "")

	shows := func(text string) bool {
		return strings.Contains(text, slow) && strings.Contains(text, "940 shorter spans")
	}
	redistest.Eventually(t, "parley trace to show it", func() bool {
		rows, _ := admin.New(s.Client()).Trace(t.Context(), api.TraceRequest{ID: "import"}, nil)
		return shows(fmt.Sprint(rows))
	})
	browser := http.Client{Jar: must(cookiejar.New(nil))}
	login := s.ConsoleLoginURL(api.Principal{Name: "ada", Role: api.RoleRead})
	check(must(browser.Get(login)).Body.Close())
	redistest.Eventually(t, "the console to show it", func() bool {
		page := must(browser.Get(s.APIURL() + "/trace?id=import"))
		defer page.Body.Close()
		return shows(string(must(io.ReadAll(page.Body))))
	})
	redistest.Eventually(t, "its export", func() bool {
		return slices.ContainsFunc(x.named("SELECT"), func(s tracetest.SpanStub) bool { return attributeOf(s, "db.query.text") == slow })
	})
	measured, dropped := x.count("db_client_operation_duration_seconds_count", "SELECT"), x.count("parley_telemetry_dropped_total", "statement_limit")
	if measured != statements || dropped != statements-len(x.named("SELECT")) {
		t.Errorf("%d statements were measured, %d exported and %d dropped", measured, len(x.named("SELECT")), dropped)
	}
}

func TestOnlyTheLastRejectedCommitIsATerminalFailure(t *testing.T) {
	t.Parallel()
	x := newTracedHosts(t)
	handle := func(_ context.Context, m *parley.Message) error {
		return m.ConversationOf("00000001-0000-8000-8000-00000000beef").Send(parley.Outgoing{}) // only the commit finds that it does not exist
	}
	x.start("queues: [{name: in, jobs: {}, max_delivery_count: 2, retry: {initial: 0s}}]",
		server.Handler{Queue: "in", Handler: parley.HandlerFunc(handle)})
	x.send("a", "", nil)
	x.await("a", broker.JobFailed, "")
	x.stop()
	var got []string
	for _, span := range x.named("process in") {
		got = append(got, attributeOf(span, "parley.outcome")+" "+attributeOf(span, "parley.terminal_failure"))
	}
	if want := []string{"refused ", "refused true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEachDeadLetterWithoutAnAttemptHasOneSpan(t *testing.T) {
	t.Parallel()
	const each, sender = 50, "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"
	const config = `queues:
  - {name: in, default_message_time_to_live: 1s, dead_lettering_on_message_expiration: on, forward_dead_letters_to: dead}
  - {name: dead}
  - {name: forwarding, forward_to: closed}
  - {name: closed, status: disabled}`
	x := newTracedHosts(t)
	defer x.stop()
	x.start(config)
	x.start(config)
	for i := range each {
		for _, queue := range []string{"in", "forwarding"} {
			must(inclient.Store(x.hosts[0].Client()).Send(t.Context(), queue, broker.Outgoing{MessageID: fmt.Sprint(i), Properties: map[string]string{"traceparent": sender}}))
		}
	}
	redistest.Eventually(t, "their spans", func() bool { return len(x.named("dead-letter ")) >= 2*each })
	x.stop()
	seen := map[string]bool{}
	for _, span := range x.named("dead-letter ") {
		name := attributeOf(span, "error.type") + attributeOf(span, "messaging.message.id")
		isInItsTrace := strings.Contains(sender, span.SpanContext.TraceID().String()+"-"+span.Parent.SpanID().String())
		if seen[name] || !isInItsTrace || attributeOf(span, "parley.terminal_failure") != "true" {
			t.Errorf("the span of %s is repeated, unmarked or in another trace: %+v", name, span)
		}
		seen[name] = true
	}
}

func TestDeadLettersThatNoHostTracesInTimeAreCounted(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const kept, beyond, config = 10_000, 3, "queues: [{name: in, default_message_time_to_live: 1s, dead_lettering_on_message_expiration: on}]"
	x := newTracedHosts(t)
	defer x.stop()
	traced := x.telemetry
	x.telemetry = tracing.PipelineOptions{Prometheus: traced.Prometheus}
	untraced := inclient.Store(x.start(config).Client())
	for range kept + beyond {
		must(untraced.Send(t.Context(), "in", broker.Outgoing{}))
	}
	redistest.Eventually(t, "all to expire", func() bool { return must(untraced.Queue(t.Context(), "in")).Counts.DeadLetter == kept+beyond })
	x.telemetry = traced
	x.start(config)
	redistest.Eventually(t, "the count of the others", func() bool { return x.count("parley_telemetry_dropped_total", "failure_limit") == beyond })
	overflow := x.count("parley_telemetry_dropped_total", "queue_full")
	x.stop()
	if spans := len(x.named("dead-letter in")); spans+overflow != kept {
		t.Errorf("%d were exported and %d dropped from the export queue, want %d", spans, overflow, kept)
	}
}
