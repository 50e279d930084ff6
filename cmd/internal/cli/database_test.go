package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

const stockExample = "../../../plugins/examples/stock"

// stockShop returns a database with the tables of the stock example, and a config file that runs it.
func stockShop(t *testing.T, s cli) (pg pgtest.Database, file string) {
	t.Helper()
	schema, err := os.ReadFile(stockExample + "/schema.sql")
	if err != nil {
		t.Fatal(err)
	}
	pg = pgtest.Start(t).NewDatabase(t, string(schema))
	return pg, s.written("shop.yaml", fmt.Sprintf(`
databases: [{name: shop, url: "file:%s", outbox: on}]
queues: [{name: in, max_delivery_count: 1}]
plugins: [{name: stock, queue: in, source: %q, capabilities: ["database:shop"]}]
`, s.written("url", pg.URL), compiled.PluginFile(t, stockExample)))
}

func wantContains(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("want %q in %s", text, got)
		}
	}
}

func TestDatabaseFromMigrationToReplay(t *testing.T) {
	tier.Slow(t)
	s := newCLI(t)
	pg, file := stockShop(t, s)
	s.refused(3, []string{"serve", "-f", file}, "parley database migrate")
	wantContains(t, s.run("doctor", "-f", file).out, "unusable", "parley database migrate")
	wantContains(t, s.must("database", "migrate", "-f", file, "--print").out, "CREATE TABLE parley.outbox")
	wantContains(t, s.must("database", "migrate", "-f", file, "--owner-url", pg.OwnerURL).out, `"previous_schema_version":0`)
	wantContains(t, s.must("database", "migrate", "shop", "-f", file, "--owner-url", pg.OwnerURL).out, `"previous_schema_version":2`)
	wantContains(t, s.must("doctor", "-f", file).out, "cannot reach Parley's tables", "turn on synchronous_commit and fsync")

	pgtest.Exec(t, pg.OwnerURL, `INSERT INTO parley.outbox (queue, session_id, body) VALUES ('in', 's', '{"part": "bolt", "quantity": 11}'), ('nowhere', NULL, '')`)
	s.start("serve", "-f", file)
	redistest.Eventually(t, "a dead letter and a stuck row", func() bool {
		return strings.Contains(s.run("deadletter", "list", "in").out, "enough_in_stock") && strings.Contains(s.run("database", "stuck").out, "nowhere")
	})
	wantContains(t, s.must("database", "list").out, `"stuck_rows":1`)
	wantContains(t, s.must("doctor", "-f", file).out, "up to 20 (1 host with 20) of ")
	second := model.HostReport{Name: "second", Monitors: []model.MonitorReport{{Queue: "other"}}}
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: s.redis, Namespace: s.ns})
	if err == nil {
		err = errors.Join(b.PublishHost(t.Context(), second, time.Hour), b.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	wantContains(t, s.must("doctor", "-f", file).out, "up to 40 (2 hosts with 20) of ")

	pgtest.Exec(t, pg.URL, "UPDATE parts SET in_stock = 20")
	replay := []string{"plugin", "replay", "--deadletter", "in", "1", "--config", file}
	for _, step := range []struct{ flag, says, withdrawals string }{
		{"--live=false", "INSERT INTO withdrawals", "0"}, {"--live", `"committed"`, "0"}, {"--commit", `"committed"`, "1"},
	} {
		wantContains(t, s.must(append(replay, step.flag)...).out, step.says)
		if got := pgtest.Exec(t, pg.URL, "SELECT count(*) FROM withdrawals"); got != step.withdrawals {
			t.Errorf("%s: %s withdrawals", step.flag, got)
		}
	}
	s.wantCount("in", "dead_letter", 0)

	pgtest.Exec(t, pg.OwnerURL, "GRANT DELETE ON parley.inbox TO "+pg.Name)
	wantContains(t, s.must("doctor", "-f", file).out, "can reach parley.inbox")
}

func TestPluginCasesRunOnADatabaseAndLeaveNothing(t *testing.T) {
	tier.Slow(t)
	s := newCLI(t)
	pg, _ := stockShop(t, s)
	module := compiled.PluginFile(t, stockExample)
	s.must("plugin", "test", module, "--cases", stockExample+"/cases", "--database", pg.URL)
	twice := s.written("twice.yaml", `
cases:
  - name: a step sees the one before
    steps:
      - messages: [{body: '{"part": "bolt", "quantity": 6}'}]
      - messages: [{body: '{"part": "bolt", "quantity": 6}'}]
        want: {outcome: rolled_back}
      - messages: [{body: '{"part": "bolt", "quantity": 4}'}]`)
	s.must("plugin", "test", module, "--cases", twice, "--database", pg.URL)
	if got := pgtest.Exec(t, pg.URL, "SELECT sum(reserved) FROM parts"); got != "0" {
		t.Errorf("%s parts stayed reserved", got)
	}
	wantContains(t, s.run("plugin", "test", module, "--cases", twice).out, "only the statements that the step lists under sql")
	wrong := s.written("wrong.yaml", `cases: [{name: n, steps: [{messages: [{body: '{"part": "bolt", "quantity": 6}'}], sql: [{text: INSERT …, params: [bolt, 7]}, {text: UPDATE …}]}]}]`)
	wantContains(t, s.run("plugin", "test", module, "--cases", wrong).out, "sql[0].params[1]")
}

func TestJobWaitReadsTheHistory(t *testing.T) {
	tier.Slow(t)
	s := newCLI(t)
	pg := pgtest.Start(t).NewDatabase(t, "SELECT 1")
	file := s.written("shop.yaml", fmt.Sprintf(`
host: {lease: 1s}
databases: [{name: shop, url: "file:%s", horizon: 2s}]
queues: [{name: in, jobs: {retention: 1s, history: {database: shop}}}]
`, s.written("url", pg.URL)))
	s.must("database", "migrate", "-f", file, "--owner-url", pg.OwnerURL)
	s.must("apply", "-f", file)
	s.must("job", "start", "in", "--body", "{}", "--id", "order")
	s.must("receive", "in")
	s.start("serve", "-f", file)
	redistest.Eventually(t, "the eviction", func() bool { return !strings.Contains(s.run("job", "show", "in", "order").out, "completed") })
	wantContains(t, s.must("job", "wait", "in", "order", "-f", file).out, `"status":"completed"`, `"is_archived":true`)
}
