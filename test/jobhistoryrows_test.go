package test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inadmin"
	"parley/internal/hidden/inclient"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestJobHistoryRows(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	server := pgtest.Start(t)

	t.Run("a row that the database rejects stops no other", func(t *testing.T) {
		t.Parallel()
		d := newHistoryDesk(t, server, withHistory)
		pgtest.Exec(t, server.URL("postgres", "postgres"), "CREATE DATABASE western ENCODING 'WIN1252' TEMPLATE template0")
		d.pg.URL, d.pg.OwnerURL = server.URL(d.pg.Name, "western"), server.URL("postgres", "western")
		must(postgres.MigrateWithHistory(d.ctx, d.pg.OwnerURL, d.client.Namespace(), d.pg.Name, false))
		d.configure(withHistory)
		d.finish("a", "Łódź")
		d.start(orderOf("b", "Łukasz", ""))
		d.complete()
		d.finish("c")
		d.serve()
		redistest.Eventually(t, "the copy", func() bool { return d.rows() == "a completed, b completed, c completed" })
		redistest.Eventually(t, "the report", func() bool { return d.missed() != "" })
		d.says("the list", d.missed(), "lacks 1 job")

		western := postgres.Options{Name: "shop", URL: d.pg.URL, Namespace: d.client.Namespace()}
		operator := must(admin.New(d.client).WithHistory("shop", d.pg.URL))
		d.says("a search", must(operator.SearchJobs(d.ctx, api.JobSearchRequest{Words: "Łódź"})).Incomplete, "rejects that value")
		d.equal("forgotten", len(must(operator.ForgetJob(d.ctx, api.JobRef{Queue: "in", ID: "Łódź"})).UIDs), 1)
		d.says("doctor", inadmin.DiagnoseDatabases(d.ctx, []postgres.Options{western}, 1), "WIN1252")
	})

	withReceipts := func(t *testing.T) historyDesk {
		d := newHistoryDesk(t, server, withHistory, redistest.Persistent())
		s := parley.NewServer(d.client, parley.ServerOptions{Logger: quiet, Config: d.config})
		s.HandleFunc("in", func(_ context.Context, m *parley.Message) error { return m.Output([]byte("the output")) }, parley.Database("shop"))
		check(s.Start(d.ctx))
		t.Cleanup(func() { _ = s.Shutdown(d.ctx) })
		return d
	}

	t.Run("a forgotten job that a receipt restores under another number is erased again", func(t *testing.T) {
		t.Parallel()
		d := withReceipts(t)
		written := d.server.Written(t)
		d.start(parley.Outgoing{MessageID: "takes a number", Delay: time.Hour})
		ref := d.start(orderOf("secret", "ada", ""))
		d.start(orderOf("witness", "ada", ""))
		redistest.Eventually(t, "the copy", func() bool { return d.rows() == "secret completed, witness completed" })
		d.says("what is left", must(d.admin.ForgetJob(d.ctx, ref)).Left, "receipts")
		d.server.Lose(t, written)
		redistest.Eventually(t, "only the other job to be restored", func() bool {
			page, _ := inclient.Store(d.client).ListJobs(d.ctx, "in", "", "", 10)
			_, errBehindFence := d.client.Job(d.ctx, api.JobRef{Queue: "in", ID: "witness"})
			return errBehindFence == nil && len(page.Jobs) == 1 && page.Jobs[0].ID == "witness" && !d.isInRedis(api.JobRef{Queue: "in", ID: "secret"})
		})
	})

	t.Run("a job that a receipt restores keeps its input and output", func(t *testing.T) {
		t.Parallel()
		d := withReceipts(t)
		const hasBoth = "SELECT count(*) FROM parley.job_history WHERE position('the input' IN detail) > 0 AND position('the output' IN detail) > 0 AND search LIKE '%the input%'"
		readAt := func() string { return pgtest.Exec(t, d.pg.OwnerURL, "SELECT read_at FROM parley.job_history") }
		written := d.server.Written(t)
		d.start(orderOf("a", "ada", "the input"))
		redistest.Eventually(t, "the copy", func() bool { return d.rows() == "a completed" })
		first := readAt()
		d.server.Lose(t, written)
		redistest.Eventually(t, "the second copy", func() bool { return readAt() != first })
		d.equal("rows with both", pgtest.Exec(t, d.pg.OwnerURL, hasBoth), "1")
	})

	t.Run("forget names what it leaves", func(t *testing.T) {
		t.Parallel()
		d := newHistoryDesk(t, server, withHistory)
		ref := d.finish("a")
		d.copyPage(func() {})
		must(inclient.Store(d.client).SendWith(d.ctx, "in", broker.SendOptions{AsSignal: "late"}, broker.Outgoing{MessageID: "a", Body: []byte(`"personal"`)}))
		other := d.finish("b")
		d.equal("left of another job", must(d.admin.ForgetJob(d.ctx, other)).Left, "[]")
		missing := server.URL("postgres", "missing")
		d.configure("")
		d.says("a database that is down", must(must(admin.New(d.client).WithHistory("other", missing)).ForgetJob(d.ctx, d.finish("c"))).Left, "database other")
		_, err := must(admin.New(d.client).WithHistory("shop", missing)).ForgetJob(d.ctx, ref)
		d.says("the database that has its copy is down", fmt.Sprint(err), "database shop")
		left := fmt.Sprint(must(admin.New(d.client).ForgetJob(d.ctx, api.JobRef{Queue: ref.Queue, ID: ref.ID})).Left)
		d.says("the history", left, "history in database shop may still have the job")
		d.says("a loss", left, "can come back")
		d.says("the signal", left, "is dead letter 1 of in/$")
	})
}
