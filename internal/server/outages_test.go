package server

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"parley/broker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// pushRig is a host with a push plugin on the queue q, and the receiver that it calls.
type pushRig struct {
	*Server
	t   testing.TB
	url string

	mu    sync.Mutex
	calls map[string]int // by request body
	log   strings.Builder
}

// newPushRig runs the config, in which URL stands for the receiver. answer returns the status for a request body; with 0 the request hangs.
func newPushRig(t testing.TB, yaml string, answer func(body string, h http.Header) int) *pushRig {
	x := &pushRig{t: t, calls: map[string]int{}}
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		x.mu.Lock()
		x.calls[string(body)]++
		x.mu.Unlock()
		if status := answer(string(body), w.Header()); status != 0 {
			w.WriteHeader(status)
			return
		}
		<-r.Context().Done()
	}))
	t.Cleanup(receiver.Close)
	x.url = receiver.URL
	f, err := config.Parse("f.yaml", []byte("host: {drain: 1ms}\n"+strings.ReplaceAll(yaml, "URL", x.url)))
	if err != nil {
		t.Fatal(err)
	}
	x.Server, err = Open(t.Context(), Options{Config: f, Redis: client.Options{URL: redistest.Borrow(t).URL()}, Logger: slog.New(slog.NewTextHandler(x, nil))})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = x.Run(ctx) })
	t.Cleanup(func() {
		stop()
		running.Wait()
		x.Close()
	})
	return x
}

func (x *pushRig) Write(line []byte) (int, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.log.Write(line)
}

func (x *pushRig) logged(text string) int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return strings.Count(x.log.String(), text)
}

func (x *pushRig) called(body string) int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.calls[body]
}

// messageOf is a message whose body, tenant and path are the tenant's name.
func (x *pushRig) messageOf(tenant string) broker.Outgoing {
	return broker.Outgoing{Body: []byte(tenant), Properties: map[string]string{"tenant": tenant, "url": x.url + "/" + tenant}}
}

func (x *pushRig) send(n int, m broker.Outgoing) {
	x.t.Helper()
	for range n {
		if _, err := inclient.Store(x.Client()).Send(x.t.Context(), "q", m); err != nil {
			x.t.Fatal(err)
		}
	}
}

func (x *pushRig) queue() broker.QueueInfo {
	x.t.Helper()
	info, err := inclient.Store(x.Client()).Queue(x.t.Context(), "q")
	if err != nil {
		x.t.Fatal(err)
	}
	return info
}

func (x *pushRig) postponed() int64 { return x.Host().Monitors()[0].Settled[model.Postponed] }

func (x *pushRig) deadLetters(n int) []broker.Message {
	x.t.Helper()
	redistest.Eventually(x.t, "dead letters", func() bool { return x.queue().Counts.DeadLetter == int64(n) })
	dead, err := inclient.Store(x.Client()).Peek(x.t.Context(), broker.FormatDeadLetterPath("q"), 0, n)
	if err != nil {
		x.t.Fatal(err)
	}
	return dead
}

func TestOneTenantsOutageHoldsBackNoOther(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		queue, push string
		status      int
	}{
		"429 on a fair queue":  {"fairness: {key: tenant}", `push: {url: "URL"}`, 429},
		"503 on a fair queue":  {"fairness: {key: tenant}", `push: {url: "URL"}`, 503},
		"503 of a message URL": {"", `push: {url_property: url}, capabilities: ["http:URL"]`, 503},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newPushRig(t, "queues: [{name: q, "+c.queue+"}]\nplugins: [{name: p, queue: q, max_queue_readers: 1, "+c.push+"}]", func(body string, h http.Header) int {
				if body == "good" {
					return 200
				}
				h.Set("Retry-After", "600")
				return c.status
			})
			x.send(30, x.messageOf("bad"))
			redistest.Eventually(t, "the bad tenant's postponements", func() bool { return x.postponed() >= 30 })
			x.send(20, x.messageOf("good"))
			redistest.Eventually(t, "the good tenant's deliveries", func() bool { return x.called("good") == 20 })
			if want := map[int]int{429: 1, 503: 5}[c.status]; x.postponed() != 30 || x.called("bad") != want {
				t.Errorf("%d postponements and %d calls for the bad tenant, want 30 and %d", x.postponed(), x.called("bad"), want)
			}
		})
	}
}

func TestAnAttemptThatTheBreakerStopsReturnsItsToken(t *testing.T) {
	t.Parallel()
	for _, limit := range []string{"rate_limit: {rate: 20/d, burst: 20}", "fairness: {key: tenant, rate: 20/d, burst: 20}"} {
		t.Run(limit, func(t *testing.T) {
			t.Parallel()
			var status atomic.Int64
			status.Store(503)
			x := newPushRig(t, "queues: [{name: q, "+limit+"}]\nplugins: [{name: p, queue: q, max_queue_readers: 1, push: {url: \"URL\"}}]",
				func(string, http.Header) int { return int(status.Load()) })
			x.send(30, x.messageOf("a"))
			redistest.Eventually(t, "every message to be postponed", func() bool { return x.postponed() >= 30 })
			status.Store(200)
			redistest.Eventually(t, "a call for each token", func() bool { return x.called("a") == 20 })
			redistest.Eventually(t, "the queue to report the wait", func() bool {
				q := x.queue()
				return q.Counts.Locked == 0 && q.Counts.Ready > 0 && q.NextToken.After(q.At)
			})
			if x.called("a") != 20 {
				t.Errorf("%d calls with 20 tokens", x.called("a"))
			}
		})
	}
}

func TestClosingABreakerEndsItsBackoffs(t *testing.T) {
	t.Parallel()
	var status atomic.Int64
	status.Store(503)
	x := newPushRig(t, "queues: [{name: q}]\nplugins: [{name: p, queue: q, max_queue_readers: 0, push: {url: \"URL\"}}]",
		func(string, http.Header) int { return int(status.Load()) })
	x.send(6, x.messageOf("old"))
	x.send(2, broker.Outgoing{Body: []byte("old"), SessionID: "a b|c"})
	x.ageBackoffs(7)
	if err := x.Host().SetMaxReaders("q", 1); err != nil {
		t.Fatal(err)
	}
	redistest.Eventually(t, "backoffs of minutes", func() bool { return x.postponed() == 7 })
	status.Store(200)
	redistest.Eventually(t, "a probe", func() bool {
		x.send(1, x.messageOf("new"))
		return x.called("new") > 0
	})
	redistest.Eventually(t, "the queue to drain", func() bool { return x.queue().Counts.Total == 0 })
}

// ageBackoffs postpones the first n units so often that their next backoff takes minutes.
func (x *pushRig) ageBackoffs(n int) {
	r, err := inclient.Store(x.Client()).OpenReader(x.t.Context(), "q", model.ReaderOptions{Slots: 1})
	if err != nil {
		x.t.Fatal(err)
	}
	defer func() { _ = r.Close(x.t.Context()) }()
	var aged []*model.Unit
	redistest.Eventually(x.t, "ten postponements of each unit", func() bool {
		x.queue() // promotes what is due
		reply, err := r.Turn(x.t.Context(), model.TurnRequest{Free: make([]int, n), Empty: 1, Top: 1})
		var settle []model.Settlement
		for _, u := range reply.Units {
			if model.Postponements(&u.Messages[0]) == 10 {
				aged = append(aged, u)
			} else {
				settle = append(settle, model.Settlement{Unit: u, Verdict: model.VerdictPostpone, Pause: 1})
			}
		}
		if err == nil {
			_, err = r.Turn(x.t.Context(), model.TurnRequest{Settle: settle})
		}
		return err == nil && len(aged) == n
	})
}

func TestUnansweredCallsAreBounded(t *testing.T) {
	t.Parallel()
	x := newPushRig(t, "queues: [{name: q}]\nplugins: [{name: p, queue: q, max_unanswered: 2, limits: {http_time: 300ms}, push: {url: \"URL\"}}]",
		func(body string, _ http.Header) int { return map[string]int{"down": 503}[body] })
	x.send(1, x.messageOf("slow"))
	x.send(1, x.messageOf("down"))
	dead := x.deadLetters(1)[0]
	if string(dead.Body) != "slow" || dead.Dead.Reason != model.ReasonRemoteUnavailable || !strings.Contains(dead.Dead.Description, "max_unanswered") || x.called("slow") != 2 {
		t.Errorf("after %d calls: %s, %+v", x.called("slow"), dead.Body, dead.Dead)
	}
	if n := x.logged("raise=limits.http_time"); n != 1 {
		t.Errorf("the key to raise was logged %d times", n)
	}
}
