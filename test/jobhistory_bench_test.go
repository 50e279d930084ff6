package test

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"testing"
	"time"

	"parley"
	"parley/api"
	"parley/broker"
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
			check(d.client.Broker().JobHistory().Forget(d.ctx, "in", []string{template.UID})) // only in Redis, since all rows will have its uid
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

// BenchmarkJobHistoryCopy runs jobs while no host copies them, and then measures the copy alone.
func BenchmarkJobHistoryCopy(b *testing.B) {
	const jobs, batch = 20_000, 100
	server := pgtest.Start(b)
	for b.Loop() {
		d := newHistoryDesk(b, server, withHistory)
		worker := parley.NewServer(d.client, parley.ServerOptions{Logger: quiet})
		worker.HandleFunc("in", func(_ context.Context, m *parley.Message) error { return m.SetResult([]byte("done")) })
		check(worker.Start(d.ctx))
		idle := d.redisSeconds()
		for first := 0; first < jobs; first += batch {
			messages := make([]parley.Outgoing, batch)
			for i := range messages {
				messages[i] = orderNumbered(first + i)
			}
			must(d.client.Broker().Send(d.ctx, "in", messages...))
		}
		must(d.client.WaitJob(d.ctx, api.JobRef{Queue: "in", ID: orderNumbered(jobs - 1).MessageID})) // polling would add to Redis's CPU
		redistest.Eventually(b, "the jobs", func() bool {
			return must(d.client.Jobs(d.ctx, api.JobsRequest{Queue: "in", Max: 1})).Counts[broker.JobCompleted] == jobs
		})
		check(worker.Shutdown(d.ctx))
		worked, start := d.redisSeconds(), time.Now()
		for d.copyPage(func() {}) > 0 {
		}
		b.ReportMetric(jobs/time.Since(start).Seconds(), "copied/s")
		b.ReportMetric((worked-idle)/jobs*1e6, "redis-µs/job")
		b.ReportMetric((d.redisSeconds()-worked)/(worked-idle)*100, "%redis-cpu-added")
		d.equal("rows", pgtest.Exec(b, d.pg.OwnerURL, "SELECT count(*) FROM parley.job_history"), jobs)
	}
}
