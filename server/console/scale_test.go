package console

import (
	"fmt"
	"net/http"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

const (
	scaleQueues      = 2000
	scaleDeadLetters = 200_000
)

// fillAtScale puts half of the dead letters on one queue and spreads the rest over 200. One host serves every queue.
func (s *site) fillAtScale() {
	var defs broker.Definitions
	report := model.HostReport{Name: "web1"}
	for i := range scaleQueues {
		name := fmt.Sprintf("queue-%04d", i)
		defs.Queues = append(defs.Queues, broker.DefaultQueue(name, false))
		report.Monitors = append(report.Monitors, model.MonitorReport{Queue: name, Plugin: "plugin-" + name, State: "INACTIVE"})
	}
	_, err := s.broker.Apply(s.ctx, defs, false)
	s.ok(err)
	s.ok(s.broker.PublishHost(s.ctx, report, time.Hour))
	const batch = 250
	c, padding := s.admin.Client(), strings.Repeat("x", 400)
	for n := range scaleDeadLetters / batch {
		queue := defs.Queues[n%2*(1+n/2%200)].Name
		messages := make([]api.Outgoing, batch)
		for i := range messages {
			messages[i] = api.Outgoing{Type: fmt.Sprint("Type", i%5), Body: fmt.Appendf(nil, `{"order":"o-%d","note":%q}`, n*batch+i, padding)}
		}
		_, err := c.SendBatch(s.ctx, queue, messages)
		s.ok(err)
		reject := api.Settlement{Action: api.ActionDeadLetter, Reason: fmt.Sprint("Reason", n%7), Description: fmt.Sprintf("call %d timed out", n)}
		s.ok(c.Consume(s.ctx, api.ReceiveRequest{Path: queue, Max: batch}, reject, func([]api.Message) error { return nil }))
	}
}

func residentMiB(b *testing.B) float64 {
	statm, err := os.ReadFile("/proc/self/statm")
	var size, resident int
	if _, scanErr := fmt.Sscan(string(statm), &size, &resident); err != nil || scanErr != nil {
		b.Error(err, scanErr)
	}
	return float64(resident*os.Getpagesize()) / (1 << 20)
}

// BenchmarkScale measures the console with 2,000 queues and 200,000 dead letters. Each round fetches every list page once, while
// the pages' scans run and refresh in the background. Use -benchtime 40x.
func BenchmarkScale(b *testing.B) {
	redis := redistest.Start(b, redistest.Config("slowlog-log-slower-than 2000"), redistest.Config("slowlog-max-len 100000"))
	s := newSite(b, redis.URL())
	s.fillAtScale()
	s.ok(redis.Client(b).Do(s.ctx, "slowlog", "reset").Err())
	debug.FreeOSMemory()
	before, peak, measured := residentMiB(b), 0.0, make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); ; <-tick {
			select {
			case <-measured:
				return
			default:
				peak = max(peak, residentMiB(b))
			}
		}
	})

	user := s.login(api.RoleManage)
	for _, search := range []struct{ metric, page, text string }{
		{"s/grouping", "deadletters", "200,000 in 201 queues"}, {"s/body-search", "deadletters?bodies=1&q=o-199999", "1 of 200,000"},
	} {
		start := time.Now()
		user.do(http.MethodGet, search.page, nil).want(http.StatusOK, "Searching", "Cancel")
		for tick := time.Tick(500 * time.Millisecond); strings.Contains(user.do(http.MethodGet, search.page, nil).body, "data-busy"); {
			<-tick // as often as a browser polls
		}
		seconds := time.Since(start).Seconds()
		defer b.ReportMetric(seconds, search.metric) // b.Loop discards what is reported before it
		user.get(search.page).want(http.StatusOK, search.text)
	}
	stop := user.do(http.MethodGet, "deadletters?q=none", nil).form("deadletters/scan")
	stop.Set("action", "stop")
	user.post("deadletters/scan", stop).want(http.StatusOK, "Search cancelled")

	pages := []string{
		"", "queues?page=20", "queue?name=queue-0000", "deadletters", "deadletters?by=none&page=10", "deadletters?by=queue", "map", "topics",
		"conversations", "schedules", "plugins", "hosts", "events", "jobs",
	}
	took := map[string][]time.Duration{}
	for b.Loop() {
		for _, page := range pages {
			start := time.Now()
			r := user.do(http.MethodGet, page, nil)
			took[page] = append(took[page], time.Since(start))
			if r.StatusCode != http.StatusOK {
				r.want(http.StatusOK)
			}
		}
	}
	var cold []time.Duration // the first view after a pause or a change waits for a snapshot of all queues
	for range 9 {
		s.handler.snapshots.invalidate()
		start := time.Now()
		user.do(http.MethodGet, "", nil)
		cold = append(cold, time.Since(start))
	}
	slices.Sort(cold)
	b.ReportMetric(cold[len(cold)/2].Seconds()*1000, "ms/cold-overview")
	start := time.Now()
	s.ok(s.admin.RecordHistory(s.ctx))
	b.ReportMetric(time.Since(start).Seconds()*1000, "ms/history-sample")
	close(measured)
	watcher.Wait()

	worst, report := time.Duration(0), ""
	for _, page := range pages {
		slices.Sort(took[page])
		median, p95 := took[page][len(took[page])/2], took[page][len(took[page])*95/100]
		worst, report = max(worst, p95), report+fmt.Sprintf("/%s %d/%d; ", page, median.Milliseconds(), p95.Milliseconds())
	}
	b.Log("median/p95 in ms:", report)
	slow, err := redis.Client(b).SlowLogGet(s.ctx, -1).Result()
	s.ok(err)
	longest := time.Duration(0)
	for _, entry := range slow {
		longest = max(longest, entry.Duration)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(worst.Seconds()*1000, "ms/slowest-page-p95")
	b.ReportMetric(longest.Seconds()*1000, "ms/longest-redis-command")
	b.ReportMetric(peak-before, "MiB/growth")
}
