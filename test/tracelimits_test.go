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

	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/host/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/server"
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
queues: [{name: in, jobs: {}}]`, fileWith(t, pg.URL)), server.Handler{Queue: "in", Database: "shop", Handler: parley.HandlerFunc(handle)})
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
