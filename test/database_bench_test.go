package test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/cputime"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

// BenchmarkDatabasePlugins runs 100 jobs for each of many handlers through 20 connections, which is all that PostgreSQL allows their role.
// Each job must complete in its first attempt, and must find no setting of another's.
func BenchmarkDatabasePlugins(b *testing.B) {
	const connections, jobsEach = 20, 100
	server := pgtest.Start(b)
	for _, plugins := range []int{10, 100} {
		b.Run(fmt.Sprint(plugins), func(b *testing.B) {
			pg, c := server.NewDatabase(b, shopTables), openAt(b, redistest.Start(b).URL())
			must(postgres.Migrate(b.Context(), pg.OwnerURL, c.Namespace(), pg.Name, false))
			pgtest.Exec(b, pg.OwnerURL, fmt.Sprintf("ALTER ROLE %s CONNECTION LIMIT %d", pg.Name, connections))
			url := filepath.Join(b.TempDir(), "url")
			check(os.WriteFile(url, []byte(pg.URL), 0o600))
			var queues []string
			config := fmt.Sprintf("databases: [{name: shop, url: 'file:%s', outbox: on, max_connections: %d}]\nqueues:\n", url, connections)
			for i := range plugins {
				queues = append(queues, fmt.Sprint("q", i))
				config += fmt.Sprintf("- {name: q%d, jobs: {}}\n", i)
			}
			s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: config})
			for _, queue := range queues {
				s.HandleFunc(queue, func(ctx context.Context, m *parley.Message) error {
					const insert = `INSERT INTO log VALUES ($1 || coalesce(current_setting('app.owner', true), '')) RETURNING set_config('app.owner', ' leaked', false)`
					_, err := m.Tx().Exec(ctx, insert, queue+"/"+m.MessageID)
					return err
				}, parley.Database("shop"))
			}
			check(s.Start(b.Context()))
			defer func() { check(s.Shutdown(context.Background())) }()
			start, cpu := time.Now(), cputime.Used(b)
			for _, queue := range queues {
				jobs := make([]broker.Outgoing, jobsEach)
				for i := range jobs {
					jobs[i].MessageID = strconv.Itoa(i)
				}
				must(inclient.Store(c).Send(b.Context(), queue, jobs...))
			}
			for _, queue := range queues {
				var page model.JobPage
				for len(page.Jobs) < jobsEach {
					<-time.After(10 * time.Millisecond)
					page = must(inclient.Store(c).ListJobs(b.Context(), queue, broker.JobCompleted, "", jobsEach))
				}
				if slices.ContainsFunc(page.Jobs, func(j broker.Job) bool { return j.Attempt != 1 }) {
					b.Errorf("a job of %s took more than one attempt", queue)
				}
			}
			total := float64(plugins * jobsEach)
			b.ReportMetric(total/time.Since(start).Seconds(), "jobs/s")
			b.ReportMetric(float64((cputime.Used(b)-cpu).Microseconds())/total, "host-µs/job")
			b.ReportMetric(must(strconv.ParseFloat(pgtest.Exec(b, pg.OwnerURL, "SELECT count(*) FROM pg_stat_activity WHERE usename = '"+pg.Name+"'"), 64)), "connections")
			b.ReportMetric(0, "ns/op")
			if strings.Contains(pgtest.Exec(b, pg.OwnerURL, "SELECT entry FROM log"), "leaked") {
				b.Error("a setting outlived its attempt")
			}
		})
	}
}
