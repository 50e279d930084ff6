package dashboards

import (
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/server"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/internal/text/english"
)

// ledger is what a handler has done, by its own count.
type ledger struct {
	mu                sync.Mutex
	attempts, largest int
	byReason          map[string]float64 // "outcome,reason"
	byType            map[string]float64 // "type,outcome"
}

// handle treats each message by its type. The queue allows two deliveries.
func (l *ledger) handle(_ context.Context, batch []*parley.Message) (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.attempts, l.largest = l.attempts+1, max(l.largest, len(batch))
	for _, m := range batch {
		if m.Type == "breaks" && m.DeliveryCount == 0 {
			err = errors.New("it breaks its batch")
		}
	}
	failsWhole := err != nil
	for _, m := range batch {
		outcome, reason := "committed", ""
		switch {
		case failsWhole:
			outcome, reason = "rolled_back", model.ReasonHandlerError
		case m.Type == "bad":
			outcome, reason, err = "dead_lettered", "Bad", errors.Join(err, m.DeadLetter("Bad", ""))
		case m.Type == "hopeless" && m.DeliveryCount > 0:
			outcome, reason, err = "dead_lettered", model.ReasonRetried, errors.Join(err, m.Retry(errors.New("never")))
		case m.Type == "hopeless", m.Type == "early" && m.DeliveryCount == 0:
			outcome, reason, err = "rolled_back", model.ReasonRetried, errors.Join(err, m.Retry(errors.New("not yet")))
		}
		l.byReason[outcome+","+reason]++
		l.byType[m.Type+","+outcome]++
	}
	return err
}

func (l *ledger) count(outcome string) (sum int64) {
	for key, n := range l.byReason {
		if strings.HasPrefix(key, outcome) {
			sum += int64(n)
		}
	}
	return sum
}

// batchScene is a host with that handler, and everything that shows figures of it.
type batchScene struct {
	customers
	ledger
	redis   string
	host    *server.Server
	browser *http.Client

	sent, delivered, committed, rolledBack, dead, failed int64
}

func startBatchScene(t *testing.T, wait *time.Duration) *batchScene {
	s := &batchScene{redis: redistest.Start(t).URL()}
	s.T, s.byReason, s.byType = t, map[string]float64{}, map[string]float64{}
	page := freeAddr(t)
	file, err := config.Parse("parley.yaml", fmt.Appendf(nil, `
host: {http: %q, api: {listen: "127.0.0.1:0"}}
queues: [{name: in, max_delivery_count: 2, retry: {initial: 0s}, rate_limit: {rate: 1000/s, burst: 1000}}]`, page))
	s.ok(nil, err)
	s.host, err = server.Open(t.Context(), server.Options{
		Config: file, Redis: client.Options{URL: s.redis}, Logger: slog.New(slog.DiscardHandler), Getenv: func(string) string { return "" },
		Handlers: []server.Handler{{Queue: "in", Top: 10, BatchWait: wait, Concurrency: 1, Handler: parley.BatchFunc(s.handle)}},
	})
	s.ok(nil, err)
	var running sync.WaitGroup
	running.Go(func() { _ = s.host.Run(t.Context()) })
	t.Cleanup(running.Wait)
	s.admin = admin.New(s.host.Client())
	s.prometheus = startPrometheus(t, regexp.MustCompile(`(?m)^ +for: .*$`).ReplaceAllString(read(t, "alerts.yml"), ""), page)
	jar, err := cookiejar.New(nil)
	s.ok(nil, err)
	s.browser = &http.Client{Jar: jar}
	return s
}

// run sends rounds of messages by their types, each round in a session of its own if asked.
func (s *batchScene) run(rounds []string, inSessions bool) {
	for n, types := range rounds {
		var all []broker.Outgoing
		for messageType := range strings.FieldsSeq(types) {
			all = append(all, broker.Outgoing{Type: messageType, SessionID: map[bool]string{true: fmt.Sprint("s", n)}[inSessions]})
		}
		s.ok(inclient.Store(s.admin.Client()).Send(s.Context(), "in", all...))
		s.sent += int64(len(all))
		redistest.Eventually(s.T, "the queue to drain", func() bool {
			q, err := inclient.Store(s.admin.Client()).Queue(s.Context(), "in")
			return err == nil && q.Counts.Total == q.Counts.DeadLetter
		})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delivered, s.committed, s.rolledBack, s.dead = s.count(""), s.count("committed"), s.count("rolled_back"), s.count("dead_lettered")
	s.failed = s.rolledBack + s.dead
	if s.largest < 5 || s.rolledBack < 5 || s.dead == 0 || s.committed+s.dead != s.sent {
		s.Fatalf("units of up to %d have led to %v", s.largest, s.byReason)
	}
}

// shows waits until a surface has the figures, which hosts publish in the background.
func (s *batchScene) shows(surface string, text func() string, format string, figures ...any) {
	s.Helper()
	want, got := regexp.MustCompile(fmt.Sprintf(format, figures...)), ""
	defer func() {
		if !want.MatchString(got) {
			s.Logf("%s shows %s", surface, got)
		}
	}()
	redistest.Eventually(s.T, surface+" to show "+want.String(), func() bool {
		got = strings.Join(strings.Fields(text()), " ")
		return want.MatchString(got)
	})
}

func (s *batchScene) command(args ...string) func() string {
	return func() string {
		program, err := compiled.Parley(s.Context())
		s.ok(nil, err)
		out, _ := exec.Command(program, append(args, "--redis", s.redis)...).CombinedOutput()
		return string(out)
	}
}

func (s *batchScene) page(url string) func() string {
	return func() string {
		response, err := s.browser.Get(url)
		s.ok(nil, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		s.ok(nil, err)
		return html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(string(body), " "))
	}
}

func (s *batchScene) checkMetrics() {
	s.await(fmt.Sprint("sum(messaging_client_consumed_messages_total) == ", s.delivered))
	s.awaitScrapes(2)
	for query, want := range map[string]int64{
		"parley_attempts_total": int64(s.attempts), "messaging_process_duration_seconds_count": int64(s.attempts), "parley_handler_duration_seconds_count": int64(s.attempts),
		"parley_queue_wait_duration_seconds_count": s.delivered, "parley_message_type_duration_seconds_count": s.delivered,
	} {
		if got := s.values("sum(" + query + ")")[""]; got != float64(want) {
			s.Errorf("%s is %v, want %d", query, got, want)
		}
	}
	s.await(fmt.Sprint("parley_queue_dead_letters_added_total == ", s.dead, " and on () parley_queue_arrivals_total == ", s.sent))
	if got := s.values("parley_deliveries_total", "parley_outcome", "error_type"); !maps.Equal(got, s.byReason) {
		s.Errorf("the deliveries are %v, want %v", got, s.byReason)
	}
	if got := s.values("parley_message_type_deliveries_total", "parley_message_type", "parley_outcome"); !maps.Equal(got, s.byType) {
		s.Errorf("the deliveries by type are %v, want %v", got, s.byType)
	}
	s.awaitAlerts("ParleyDeadLettersArrive,in")
}

func (s *batchScene) checkDashboards(since time.Time) {
	now := time.Now()
	window := now.Sub(since)
	rate := func(n int64) span { // Prometheus extrapolates to the ends
		return span{0.99 * float64(n) / window.Seconds(), 1.5 * float64(n) / window.Seconds()}
	}
	share := float64(s.failed) / float64(s.delivered)
	wanted := map[string][]span{
		"Arrived and handled": {rate(s.sent), rate(s.committed)}, "Deliveries a second": {rate(s.delivered)}, "Deliveries by outcome": {rate(s.delivered)},
		"Failures": {{0.8 * share, 1.2 * share}}, "Failures by reason": {rate(s.failed)}, "Failures by type": {rate(s.failed)},
		"Deliveries and the rate limit": {exactly(1000), rate(s.delivered)}, "Dead letters": {exactly(float64(s.dead))},
	}
	missing := maps.Clone(wanted)
	for _, b := range boards(s.T) {
		for _, panel := range b.Panels {
			if len(panel.Targets) == 0 { // a row
				continue
			}
			delete(missing, panel.Title)
			for i, want := range wanted[panel.Title] {
				if got := s.sumAt(s.choices(b)[0].fill(panel.Targets[i].Expr, window), now); got < want.least || got > want.most {
					s.Errorf("%s, %s, query %d: got %g, want %g to %g", b.Title, panel.Title, i+1, got, want.least, want.most)
				}
			}
		}
	}
	if len(missing) > 0 {
		s.Errorf("no dashboard has %v", missing)
	}
}

func (s *batchScene) checkCommandsAndConsole() {
	name, share := s.host.Host().Monitors()[0].Plugin, english.Percent(float64(s.failed)/float64(s.delivered))
	s.shows("monitor --hosts", s.command("monitor", "--hosts", "--once"), ` 0 %d %d %d %d \d{4}-`, s.attempts, s.committed, s.rolledBack, s.dead)
	s.shows("plugin show", s.command("plugin", "show", name), `messages %d, in %d attempts failed %d of %[1]d \(%[4]s\).* %[1]d %[2]d %[4]s 0 0 `, s.delivered, s.attempts, s.failed, share)
	detail, err := s.admin.Plugin(s.Context(), api.PluginRequest{Plugin: name})
	s.ok(nil, err)
	for _, t := range detail.Types {
		failed := s.byType[t.MessageType+",rolled_back"] + s.byType[t.MessageType+",dead_lettered"]
		if t.Total.Failed != int64(failed) || t.Total.Messages != int64(failed+s.byType[t.MessageType+",committed"]) || t.Total.Messages == 0 {
			s.Errorf("the type %s has %+v", t.MessageType, t.Total)
		}
	}
	s.page(s.host.ConsoleLoginURL(api.Principal{Name: "operator", Role: api.RoleManage}))()
	console := s.host.APIURL()
	s.shows("Hosts", s.page(console+"/hosts"), `0 of 1 %d %d %d `, s.committed, s.rolledBack, s.dead)
	s.shows("Plugins", s.page(console+"/plugins"), ` 1 %d %d never`, s.committed, s.failed)
	s.shows("the plugin's page", s.page(console+"/plugin?name="+name), `Messages %d in %d attempts Failed %s `, s.delivered, s.attempts, share)
	s.shows("the charts", func() string { return fmt.Sprintf("%+v", s.traffic()) }, `Enqueued:%d Committed:%d Failed:%d DeadLettered:%d `, s.sent, s.committed, s.failed, s.dead)
}

func (s *batchScene) traffic() (sum broker.Traffic) {
	history, err := s.admin.History(s.Context(), api.HistoryRequest{Span: 15 * time.Minute})
	s.ok(nil, err)
	for _, t := range history.Total {
		sum.Enqueued, sum.Committed, sum.Failed, sum.DeadLettered = sum.Enqueued+t.Enqueued, sum.Committed+t.Committed, sum.Failed+t.Failed, sum.DeadLettered+t.DeadLettered
	}
	return sum
}

func TestEverySurfaceCountsTheMessagesOfABatch(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	t.Parallel()
	const good = "good good good good good "
	for name, c := range map[string]struct {
		wait   *time.Duration
		rounds []string
	}{
		"batches":  {new(time.Minute), []string{good + "early early bad hopeless good", strings.Repeat("early ", 10), good + "breaks good good good good", good + good}},
		"sessions": {nil, []string{good + "bad good bad good good", good + "breaks good good good good", good + good}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startBatchScene(t, c.wait)
			s.awaitScrapes(1)
			since := time.Now()
			s.awaitScrapes(4)
			s.run(c.rounds, c.wait == nil)
			s.checkMetrics()
			s.checkDashboards(since)
			s.checkCommandsAndConsole()
		})
	}
}
