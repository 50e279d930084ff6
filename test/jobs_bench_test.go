package test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

func serveJobs(b *testing.B, config string, handlers map[string]parley.HandlerFunc) *parley.Client {
	c := must(parley.Open(b.Context(), parley.Options{URL: redistest.Start(b, redistest.Config("appendonly yes")).URL()}))
	b.Cleanup(func() { _ = c.Close() })
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: config})
	for queue, h := range handlers {
		s.HandleFunc(queue, h)
	}
	check(s.Start(b.Context()))
	b.Cleanup(func() { check(s.Shutdown(context.Background())) })
	return c
}

// BenchmarkCancelOfARunningJob times a job from its cancel until a waiter sees it cancelled. The target is 1 s.
func BenchmarkCancelOfARunningJob(b *testing.B) {
	started := make(chan struct{})
	jobs := inclient.Store(serveJobs(b, "queues: [{name: in, jobs: {}}]", map[string]parley.HandlerFunc{"in": func(ctx context.Context, _ *parley.Message) error {
		started <- struct{}{}
		<-ctx.Done()
		return ctx.Err()
	}}))
	var worst time.Duration
	for b.Loop() {
		must(jobs.Send(b.Context(), "in", broker.Outgoing{MessageID: "a"}))
		<-started
		start := time.Now()
		must(jobs.CancelJob(b.Context(), "in", "a", ""))
		check(jobs.WatchJob(b.Context(), "in", "a", "", func(broker.Job) bool { return true }))
		worst = max(worst, time.Since(start))
	}
	b.ReportMetric(worst.Seconds(), "s-worst")
}

// BenchmarkReadingAmongManyFinishedJobs compares show and a page of list among a million jobs with the same among a thousand, in
// interleaved rounds. The target for both ratios is at most 2.
func BenchmarkReadingAmongManyFinishedJobs(b *testing.B) {
	sizes := map[string]int{"few": 1000, "many": 1_000_000}
	finish := func(context.Context, *parley.Message) error { return nil }
	jobs := inclient.Store(serveJobs(b, "queues: [{name: few, jobs: {}}, {name: many, jobs: {max_finished: 1000000}}]", map[string]parley.HandlerFunc{"few": finish, "many": finish}))
	for queue, n := range sizes {
		batch := make([]broker.Outgoing, 500)
		for sent := 0; sent < n; sent += len(batch) {
			for i := range batch {
				batch[i].MessageID = strconv.Itoa(sent + i)
			}
			must(jobs.Send(b.Context(), queue, batch...))
		}
		check(jobs.WatchJob(b.Context(), queue, strconv.Itoa(n-1), "", func(broker.Job) bool { return true }))
		redistest.Eventually(b, fmt.Sprint(n, " finished jobs"), func() bool {
			return must(jobs.ListJobs(b.Context(), queue, "", "", 1)).Counts[broker.JobCompleted] == int64(n)
		})
	}
	reads := map[string]func(queue string, number int){
		"show": func(queue string, number int) { must(jobs.Job(b.Context(), queue, strconv.Itoa(number), "")) },
		"list": func(queue string, number int) {
			must(jobs.ListJobs(b.Context(), queue, broker.JobCompleted, strconv.Itoa(number), 50))
		},
	}
	ratios := map[string][]float64{}
	for round := 0; b.Loop(); round++ {
		for name, read := range reads {
			timed := func(queue string) float64 {
				start := time.Now()
				read(queue, 100+round*7919%(sizes[queue]-100))
				return time.Since(start).Seconds()
			}
			ratios[name] = append(ratios[name], timed("many")/timed("few"))
		}
	}
	for name, all := range ratios {
		slices.Sort(all)
		b.ReportMetric(all[len(all)/2], name+"-ratio")
	}
}

// BenchmarkSearchAmongManyJobs finds the oldest of 100,000 jobs by a property. The targets are 2 s, and 20 ms for a script call.
func BenchmarkSearchAmongManyJobs(b *testing.B) {
	server := redistest.Start(b, redistest.Config("slowlog-log-slower-than 1000"), redistest.Config("slowlog-max-len 10000"))
	c, redis := openAt(b, server.URL()), server.Client(b)
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: "queues: [{name: in, jobs: {}}]"})
	s.HandleFunc("in", commit)
	check(s.Start(b.Context()))
	last := sendOrders(b, c, 100_000)
	must(c.WaitJob(b.Context(), api.JobRef{Queue: "in", ID: last}))
	check(s.Shutdown(b.Context()))
	check(redis.Do(b.Context(), "slowlog", "reset").Err())
	for b.Loop() {
		for page := (api.JobSearch{}); len(page.Jobs) == 0; {
			page = must(admin.New(c).SearchJobs(b.Context(), api.JobSearchRequest{Filter: where("customer = 'customer-0'"), Cursor: page.Next}))
			if page.Next == "" && len(page.Jobs) != 1 {
				b.Fatalf("found %+v", page)
			}
		}
	}
	var worst time.Duration
	for _, call := range must(redis.SlowLogGet(b.Context(), -1).Result()) {
		worst = max(worst, call.Duration)
	}
	b.ReportMetric(1000*worst.Seconds(), "ms-worst-call")
}

func sendOrders(b *testing.B, c *parley.Client, count int) (lastID string) {
	orders := make([]parley.Outgoing, count)
	for i := range orders {
		orders[i] = orderOf(fmt.Sprint("order-", i), fmt.Sprint("customer-", i), `{"item": "lamp"}`)
	}
	for batch := range slices.Chunk(orders, 500) {
		must(c.SendBatch(b.Context(), "in", batch))
	}
	return orders[count-1].MessageID
}

// BenchmarkUrgentJobBehindABacklog times a job of priority 10 from its send to its start, behind 100,000 of 20 ms each. The target is 1 s.
func BenchmarkUrgentJobBehindABacklog(b *testing.B) {
	started := make(chan struct{})
	c := serveJobs(b, "queues: [{name: in, jobs: {}}]", map[string]parley.HandlerFunc{"in": func(_ context.Context, m *parley.Message) error {
		if m.Priority == 10 {
			started <- struct{}{}
		}
		<-time.After(20 * time.Millisecond)
		return nil
	}})
	sendOrders(b, c, 110_000) // some are handled meanwhile
	var worst time.Duration
	for b.Loop() {
		start := time.Now()
		must(c.Send(b.Context(), "in", parley.Outgoing{Priority: 10}))
		<-started
		worst = max(worst, time.Since(start))
	}
	b.ReportMetric(worst.Seconds(), "s-worst")
}
