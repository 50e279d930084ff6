package test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inadmin"
	"parley/internal/hidden/inclient"
	"parley/internal/runner/postgres"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func (d historyDesk) finish(ids ...string) (last api.JobRef) {
	for _, id := range ids {
		last = d.start(orderOf(id, "ada", ""))
		d.complete()
	}
	return last
}

// evictAsOlderHost deletes the oldest completed jobs as release 0.5 did, which knew nothing of the mark. Stored data can still be like that.
func (d historyDesk) evictAsOlderHost(count int) {
	redis := d.server.Client(d)
	list := must(redis.Keys(d.ctx, "*jobs:finished").Result())[0]
	prefix := strings.TrimSuffix(list, "jobs:finished")
	const evict = `local P = ARGV[1]
		local number, size, id = string.match(redis.call('LPOP', KEYS[1]), '^%d+ (%d+) %a+ (%d+) (.*)$')
		redis.call('HDEL', P .. 'jobs:states', number)
		redis.call('HDEL', P .. 'jobs:starts', number)
		redis.call('ZREM', P .. 'jobs:completed', number)
		redis.call('HDEL', P .. 'jobs:ids', id)
		return redis.call('HINCRBY', P .. 'meta', 'jobbytes', 0 - size)`
	for range count {
		check(redis.Eval(d.ctx, evict, []string{list}, prefix).Err())
	}
}

func (d historyDesk) says(what string, text any, want string) {
	d.Helper()
	if !strings.Contains(fmt.Sprint(text), want) {
		d.Errorf("%s: %q lacks %q", what, fmt.Sprint(text), want)
	}
}

func (d historyDesk) missed() string {
	return must(d.admin.Jobs(d.ctx, api.JobsRequest{Queue: "in"})).Incomplete
}

func TestJobHistoryFaults(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	server := pgtest.Start(t)
	run := func(name, jobs string, test func(d historyDesk)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newHistoryDesk(t, server, jobs))
		})
	}

	run("a mark that 0.5 has left out of place skips no job", withHistory, func(d historyDesk) {
		d.finish("a", "b")
		d.copyPage(func() {})
		d.finish("c", "d", "e")
		d.evictAsOlderHost(1)
		d.copyPage(func() {})
		d.equal("the ids", pgtest.Exec(d, d.pg.OwnerURL, "SELECT id FROM parley.job_history ORDER BY id"), "a b c d e")
	})

	run("a forget scans no list, and its repetition runs no script", withHistory, func(d historyDesk) {
		first := d.finish("first")
		for i := range 600 {
			d.finish(fmt.Sprint(i))
		}
		redis := d.server.Client(d)
		for _, unwanted := range []string{"cmdstat_lrem", "cmdstat_eval"} {
			check(redis.ConfigResetStat(d.ctx).Err())
			check(inclient.Store(d.client).JobHistory().Forget(d.ctx, "in", []string{first.UID}))
			d.equal(unwanted, strings.Contains(redis.Info(d.ctx, "commandstats").Val(), unwanted), false)
		}
		d.equal("in Redis", d.isInRedis(first), false)
		for d.copyPage(func() {}) > 0 {
		}
		d.equal("rows", pgtest.Exec(d, d.pg.OwnerURL, "SELECT count(*) FROM parley.job_history"), "600")
		d.equal("missed", d.missed(), "")
	})

	run("a forget after an older host's eviction skips no job", withHistory, func(d historyDesk) {
		d.finish("a", "b", "c")
		d.copyPage(func() {})
		last := d.finish("d", "e", "f")
		d.evictAsOlderHost(2)
		must(d.admin.ForgetJob(d.ctx, last))
		d.copyPage(func() {})
		d.equal("the ids", pgtest.Exec(d, d.pg.OwnerURL, "SELECT id FROM parley.job_history WHERE id IS NOT NULL ORDER BY id"), "a b c d e")
		d.equal("missed", d.missed(), "")
	})

	for name, end := range map[string]func(d historyDesk){
		"is deleted": func(d historyDesk) {
			must(d.admin.DeleteQueue(d.ctx, must(d.admin.PlanDeleteQueue(d.ctx, api.DeleteQueueRequest{Name: "in"}))))
		},
		"has no history": func(d historyDesk) { d.configure("") },
	} {
		run("keep holds after the queue "+name, "history: {database: shop, keep: 1h}", func(d historyDesk) {
			d.serve()
			d.finish("old", "new")
			redistest.Eventually(d, "the copy", func() bool { return d.rows() == "old completed, new completed" })
			end(d)
			redistest.Eventually(d, "the host to see it", func() bool { return len(inclient.Store(d.client).JobHistory().QueuesWithHistory("shop")) == 0 })
			pgtest.Exec(d, d.pg.OwnerURL, "UPDATE parley.job_history SET created_at = now() - interval '2h', finished_at = now() - interval '2h' WHERE id = 'old'")
			redistest.Eventually(d, "the end of keep", func() bool { return d.rows() == "new completed" })
		})

		run("forget reaches the history after the queue "+name, withHistory, func(d historyDesk) {
			d.serve()
			ref := d.finish("a")
			redistest.Eventually(d, "the copy", func() bool { return d.rows() == "a completed" })
			end(d)
			_, err := d.admin.ForgetJob(d.ctx, ref)
			d.equal("the error", err, nil)
			d.equal("rows", d.rows(), "")
		})
	}

	run("a missing pg_trgm is reported, and its remedy works", "", func(d historyDesk) {
		pg, namespace := server.NewDatabase(d, "SELECT 1"), d.client.Namespace()
		pgtest.Exec(d, pg.OwnerURL, "CREATE SCHEMA parley AUTHORIZATION "+pg.Name)
		migrate := func() postgres.Migration {
			return must(postgres.MigrateWithHistory(d.ctx, pg.URL, namespace, pg.Name, false))
		}
		doctor := func() []api.Finding {
			return inadmin.DiagnoseDatabases(d.ctx, []postgres.Options{{Name: "shop", URL: pg.URL, Namespace: namespace}}, 1)
		}
		const remedy = "CREATE EXTENSION pg_trgm"
		d.says("the migration", migrate(), remedy)
		d.says("a second one", migrate(), remedy)
		d.says("doctor", doctor(), remedy)
		pgtest.Exec(d, pg.OwnerURL, remedy)
		d.equal("a warning after the remedy", strings.Contains(fmt.Sprint(migrate(), doctor()), remedy), false)
		d.equal("the index", pgtest.Exec(d, pg.OwnerURL, "SELECT count(*) FROM pg_indexes WHERE indexname = 'job_history_by_text'"), "1")
	})

	run("a database that hangs is reported", withHistory, func(d historyDesk) {
		d.apply(strings.Replace(d.config, "compression: zstd", "max_size: 1MiB", 1))
		for i := range 5 {
			d.start(orderOf(fmt.Sprint(i), "ada", strings.Repeat("x", 250_000)))
			d.complete()
		}
		d.copyPage(func() {})
		d.finish("next") // its end drops the oldest input
		first := api.JobRef{Queue: "in", ID: "0"}
		must(pgtest.Connect(d, d.pg.OwnerURL).Exec(d.ctx, "BEGIN; LOCK parley.job_history"))
		const silence = "did not answer"
		var calls sync.WaitGroup
		calls.Go(func() {
			page, _ := d.admin.Jobs(d.ctx, api.JobsRequest{Queue: "in"})
			d.says("a list", fmt.Sprint(len(page.Jobs), " jobs"), "6 jobs")
			d.says("a list", page.Incomplete, silence)
		})
		calls.Go(func() {
			_, err := d.admin.Job(d.ctx, api.JobRef{Queue: "in", ID: "gone"})
			d.says("a show", err, silence)
		})
		calls.Go(func() {
			job, _ := d.admin.Job(d.ctx, first)
			d.says("a show without the input", job.Warnings, silence)
		})
		calls.Go(func() {
			_, err := d.admin.RerunJob(d.ctx, first, api.RerunOptions{})
			d.says("a rerun", err, silence)
		})
		calls.Wait()
	})

	run("an outage does not reveal the database's address", withHistory, func(d historyDesk) {
		pgtest.Exec(d, server.URL("postgres", "postgres"), "ALTER ROLE "+d.pg.Name+" NOLOGIN")
		_, err := d.admin.Job(d.ctx, api.JobRef{Queue: "in", ID: "gone"})
		for _, text := range []string{d.missed(), fmt.Sprint(err)} {
			d.says("the outage", text, "database shop")
			d.equal(text, strings.Contains(text, server.Addr()) || strings.Contains(text, d.pg.Name), false)
		}
	})

	run("an archived job is awaited and streamed, within the scope", briefly, func(d historyDesk) {
		d.serve()
		ref := d.finish("a")
		d.awaitEviction(ref)
		handler := must(httpapi.New(httpapi.Options{Admin: d.admin, Logger: quiet}))
		web := httptest.NewServer(handler)
		defer web.Close()
		get := func(scope, path, lastEventID string) string {
			token := must(d.admin.CreateToken(d.ctx, api.CreateTokenRequest{Name: strings.ToLower(rand.Text()), Role: api.RoleOperate, Scopes: []string{scope}}))
			req := must(http.NewRequestWithContext(d.ctx, http.MethodGet, web.URL+"/v1/queues/in/jobs/a"+path, nil))
			req.Header.Set("Authorization", "Bearer "+token.Secret)
			req.Header.Set("Last-Event-ID", lastEventID)
			resp := must(web.Client().Do(req))
			defer func() { _ = resp.Body.Close() }()
			return fmt.Sprintf("%s %s", resp.Status, must(io.ReadAll(resp.Body)))
		}
		for _, path := range []string{"/wait", "/stream"} {
			answer := get("in", path, "")
			for _, part := range []string{"200 OK", `"status":"completed"`, `"is_archived":true`} {
				d.says(path, answer, part)
			}
			d.says(path+" with another scope", get("other", path, ""), "403 Forbidden")
		}
		d.says("the last event", get("in", "/stream", ""), "id: "+ref.UID+".done")
		d.says("a reconnection", get("in", "/stream", ref.UID+".done"), "204 No Content")

		stranger := admin.WithPrincipal(d.ctx, api.Principal{Role: api.RoleManage, Scopes: []string{"other"}})
		d.equal("a stranger's search", len(must(d.admin.SearchJobs(stranger, api.JobSearchRequest{Words: "ada"})).Jobs), 0)
		_, searchErr := d.admin.SearchJobs(stranger, api.JobSearchRequest{Queue: "in"})
		_, planErr := d.admin.PlanRerun(stranger, ref, api.RerunOptions{})
		_, rerunErr := d.admin.RerunJob(stranger, ref, api.RerunOptions{})
		for _, err := range []error{searchErr, planErr, rerunErr} {
			d.equal("forbidden", errors.Is(err, broker.ErrForbidden), true)
		}
	})
}
