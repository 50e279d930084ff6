package test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

func orderNumbered(n int) parley.Outgoing {
	return orderOf(fmt.Sprintf("order-%07d", n), fmt.Sprintf("c%07d", n), fmt.Sprintf(`{"email": "c%07d@example.com", "item": "lamp"}`, n))
}

// multiplyRow makes many jobs of order 0, with ten for each customer. Replacements keep their length, so the packed fields stay valid.
const multiplyRow = `
	INSERT INTO parley.job_history
	SELECT gen_random_uuid(), created_at - n * interval '1 second', finished_at, read_at, number, queue, new_id, uid, status, rerun_as,
		replace(replace(search, id, new_id), 'c0000000', customer),
		decode(replace(replace(encode(summary, 'escape'), id, new_id), 'c0000000', customer), 'escape'), detail
	FROM parley.job_history, generate_series(%d, 1, -1) n, concat('order-', lpad(n::text, 7, '0')) new_id, concat('c', lpad((n %% %d)::text, 7, '0')) customer`

// BenchmarkJobHistoryReads finds one job by its id, and one customer's ten, among many in the history.
func BenchmarkJobHistoryReads(b *testing.B) {
	server := pgtest.Start(b, "maintenance_work_mem=256MB", "max_wal_size=4GB")
	for _, jobs := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint(jobs), func(b *testing.B) {
			d := newHistoryDesk(b, server, withHistory)
			template := d.start(orderNumbered(0))
			d.complete()
			d.copyPage(func() {})
			check(inclient.Store(d.client).JobHistory().Forget(d.ctx, "in", []string{template.UID})) // only in Redis, since all rows will have its uid
			owner := pgtest.Connect(b, d.pg.OwnerURL)
			index := pgtest.Exec(b, d.pg.OwnerURL, "SELECT pg_get_indexdef('parley.job_history_by_text'::regclass)")
			for _, statement := range []string{"DROP INDEX parley.job_history_by_text", fmt.Sprintf(multiplyRow, jobs, jobs/10), index, "ANALYZE parley.job_history"} {
				must(owner.Exec(d.ctx, statement))
			}
			count := func(words string, filter api.JobFilter) int {
				return len(must(d.admin.SearchJobs(d.ctx, api.JobSearchRequest{Words: words, Filter: filter})).Jobs)
			}
			for name, read := range map[string]func(n int) bool{
				"id": func(n int) bool {
					return must(d.admin.Job(d.ctx, api.JobRef{Queue: "in", ID: orderNumbered(n).MessageID})).Archived
				},
				"words":  func(n int) bool { return count(fmt.Sprintf("c%07d@example.com", n), api.JobFilter{}) == 10 },
				"filter": func(n int) bool { return count("", where(fmt.Sprintf("customer = 'c%07d'", n))) == 10 },
			} {
				b.Run(name, func(b *testing.B) {
					for n := 0; b.Loop(); n += 7919 {
						if !read(1 + n%(jobs/10-1)) {
							b.Fatal("the jobs were not found")
						}
					}
				})
			}
		})
	}
}

var redisCPU = regexp.MustCompile(`used_cpu_(?:sys|user):([\d.]+)`)

func (d jobDesk) redisSeconds() (seconds float64) {
	for _, match := range redisCPU.FindAllStringSubmatch(must(d.server.Client(d).Info(d.ctx, "cpu").Result()), -1) {
		seconds += must(strconv.ParseFloat(match[1], 64))
	}
	return seconds
}

// realOrder has a body of about 1 KB, with the UUIDs that make a text index expensive.
func realOrder(n int) parley.Outgoing {
	uuid := func() string {
		return fmt.Sprintf("%08x-%04x-4%03x-a%03x-%012x", rand.Uint32(), rand.N(1<<16), rand.N(1<<12), rand.N(1<<12), rand.N(int64(1)<<48))
	}
	lines := make([]string, 6)
	for i := range lines {
		lines[i] = fmt.Sprintf(`{"id": %q, "product": %q, "name": "Desk lamp, brass", "cents": %d}`, uuid(), uuid(), rand.N(100_000))
	}
	m := orderNumbered(n)
	m.Body = fmt.Appendf(nil, `{"id": %q, "customer": %q, "email": "c%07d@example.com", "lines": [%s]}`, uuid(), uuid(), n, strings.Join(lines, ", "))
	return m
}

// BenchmarkJobHistoryCopy runs jobs while no host copies them, and then measures the copy alone.
func BenchmarkJobHistoryCopy(b *testing.B) {
	server := pgtest.Start(b)
	b.Run("with the text index", func(b *testing.B) { measureCopy(b, server, true) })
	b.Run("without", func(b *testing.B) { measureCopy(b, server, false) })
}

func measureCopy(b *testing.B, server *pgtest.Server, hasTextIndex bool) {
	const jobs, batch = 20_000, 100
	for b.Loop() {
		d := newHistoryDesk(b, server, withHistory)
		must(postgres.SetTextIndex(d.ctx, d.pg.OwnerURL, hasTextIndex))
		number := func(query string) float64 { return must(strconv.ParseFloat(pgtest.Exec(b, d.pg.OwnerURL, query), 64)) }
		const walWritten = "SELECT pg_current_wal_insert_lsn() - '0/0'"
		worker := parley.NewServer(d.client, parley.ServerOptions{Logger: quiet})
		worker.HandleFunc("in", func(_ context.Context, m *parley.Message) error { return m.SetResult([]byte("done")) })
		check(worker.Start(d.ctx))
		idle := d.redisSeconds()
		for first := 0; first < jobs; first += batch {
			messages := make([]parley.Outgoing, batch)
			for i := range messages {
				messages[i] = realOrder(first + i)
			}
			must(inclient.Store(d.client).Send(d.ctx, "in", messages...))
		}
		must(d.client.WaitJob(d.ctx, api.JobRef{Queue: "in", ID: orderNumbered(jobs - 1).MessageID})) // polling would add to Redis's CPU
		redistest.Eventually(b, "the jobs", func() bool {
			return must(d.client.Jobs(d.ctx, api.JobsRequest{Queue: "in", Max: 1})).Counts[broker.JobCompleted] == jobs
		})
		check(worker.Shutdown(d.ctx))
		wal := number(walWritten)
		worked, start := d.redisSeconds(), time.Now()
		for d.copyPage(func() {}) > 0 {
		}
		b.ReportMetric(jobs/time.Since(start).Seconds(), "copied/s")
		b.ReportMetric((number(walWritten)-wal)/jobs, "WAL-B/job")
		b.ReportMetric(number("SELECT pg_total_relation_size('parley.job_history')")/jobs, "disk-B/job")
		b.ReportMetric((worked-idle)/jobs*1e6, "redis-µs/job")
		b.ReportMetric((d.redisSeconds()-worked)/(worked-idle)*100, "%redis-cpu-added")
		d.equal("rows", pgtest.Exec(b, d.pg.OwnerURL, "SELECT count(*) FROM parley.job_history"), jobs)
	}
}
