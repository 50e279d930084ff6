package test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func startEmbedded(t *testing.T, opt parley.ServerOptions, register func(*parley.Server)) (*parley.Client, *parley.Server) {
	t.Helper()
	c := must(parley.OpenEmbedded(t.Context(), parley.Options{}))
	t.Cleanup(func() { _ = c.Close() })
	c.Broker().SetClockAhead(11 * time.Hour)
	opt.Logger = quiet
	s := parley.NewServer(c, opt)
	register(s)
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Shutdown(ctx) })
	return c, s
}

func TestHandlersSeeTheEmbeddedClock(t *testing.T) {
	t.Parallel()
	config := fmt.Sprintf("queues: [{name: native, jobs: {}}, {name: plain}, {name: out}]\nplugins: [{name: p, queue: plain, source: %q}]", compiled.PluginFile(t, "testdata/clock"))
	c, _ := startEmbedded(t, parley.ServerOptions{Config: config}, func(s *parley.Server) {
		s.Handle("native", parley.Workflow(func(w *flow.Workflow, _ any) (time.Time, error) { return w.Now(), nil }))
	})
	var ofWorkflow, ofPlugin time.Time
	job := must(c.WaitJob(t.Context(), must(c.StartJob(t.Context(), "native", parley.Outgoing{})).JobRef))
	check(job.DecodeResult(&ofWorkflow))
	must(c.Send(t.Context(), "plain", parley.Outgoing{}))
	check(ofPlugin.UnmarshalText(next(c, "out").Body))
	for handler, seen := range map[string]time.Time{"a native workflow": ofWorkflow, "a plain plugin": ofPlugin} {
		if ahead := time.Until(seen).Round(time.Hour); ahead != 11*time.Hour {
			t.Errorf("the clock of %s is %v ahead, want 11h", handler, ahead)
		}
	}
}

func TestServersWithFreshDatabasesRunSideBySide(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	pg := pgtest.Start(t)
	url, keywords := pg.URL("postgres", "postgres"), "user=postgres dbname=postgres host="+strings.Replace(pg.Addr(), ":", " port=", 1)
	var servers []*parley.Server
	for _, connection := range []string{url, url + "&dbname=postgres", keywords} {
		config := fmt.Sprintf("databases: [{name: shop, url: \"file:%s\"}]\nqueues: [{name: in, jobs: {}}]", fileWith(t, connection))
		c, s := startEmbedded(t, parley.ServerOptions{Config: config, FreshDatabases: true}, func(s *parley.Server) {
			s.HandleFunc("in", func(ctx context.Context, m *parley.Message) error {
				_, err := m.Tx().Exec(ctx, "INSERT INTO log VALUES ('o-1')")
				return err
			}, parley.Database("shop"))
		})
		pgtest.Exec(t, s.DatabaseURL("shop"), shopTables)
		must(c.WaitJob(t.Context(), must(c.StartJob(t.Context(), "in", parley.Outgoing{MessageID: "o-1"})).JobRef))
		if got := pgtest.Exec(t, s.DatabaseURL("shop"), "SELECT entry FROM log"); got != "o-1" {
			t.Errorf("with %s the table has %q", connection, got)
		}
		servers = append(servers, s)
	}
	for _, s := range servers {
		check(s.Shutdown(ctx))
	}
	if got := pgtest.Exec(t, url, "SELECT datname, to_regclass('log') FROM pg_database WHERE NOT datistemplate"); got != "postgres|" {
		t.Errorf("the server has %q", got)
	}
}
