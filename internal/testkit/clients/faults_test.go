//go:build clients

package clients

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"parley/internal/testkit/redistest"
)

// longHandlers has one handler wait and one block its thread, which in Node and asyncio is the event loop.
func longHandlers(shared *session) {
	s := shared.withOwnDriver()
	s.define("lock_duration: 3s, retry: {initial: 0s}")
	s.work(3)
	s.do("send", withProperties("waits", 1, object{"ms": 9500}))
	s.await(1, "started")
	s.do("send", withProperties("blocks", 1, object{"do": "block", "ms": 9500}))
	s.await(2, "finished")
	s.awaitEmpty()
	s.equal("deliveries and errors", []any{len(s.events("started")), s.events("error")}, "[2,[]]")
}

// cancelledHandler cancels a job whose handler goes on for three lock periods. The job must not end sooner.
func cancelledHandler(behaviour string) func(*session) {
	return func(shared *session) {
		const busy = 9500 * time.Millisecond
		s := shared.withOwnDriver()
		s.define("jobs: {}, lock_duration: 3s, max_delivery_count: 1")
		s.work(1)
		began := time.Now()
		s.begin("start_job", withProperties("a", 1, object{"do": behaviour, "ms": busy.Milliseconds()})) // the handler may block its reply
		s.await(1, "started")
		var job struct{ Status string }
		s.api("POST …/jobs/a/cancel", "", &job)
		redistest.Eventually(s.t, "the job's end", func() bool {
			s.api("GET …/jobs/a", "", &job)
			return job.Status != "running"
		})
		if took := time.Since(began); job.Status != "cancelled" || took < busy {
			s.t.Errorf("the job is %s after %v, and its handler runs for %v", job.Status, took, busy)
		}
		s.equal("reported errors", s.events("error"), "[]")
	}
}

func revokedToken(s *session) {
	s.define("")
	name := strings.ReplaceAll(s.queue, "/", "-")
	created := string(s.namespace.Run("token", "create", name, "--role", "manage"))
	s.client["token"] = strings.Fields(created[strings.Index(created, "parley_"):])[0]
	s.do("send", withProperties("held", 1, object{"ms": forever}))
	ended := s.begin("work", object{"options": object{"concurrency": 2}})
	s.await(1, "started")
	s.namespace.Run("token", "revoke", name)
	s.equal("the worker's error", ended().Code, "Unauthenticated")
	s.await(1, "interrupted")
	s.fails("Unauthenticated", "", "send", object{"body": 1})
	s.equal("stored", s.stored("messages", "message_id"), "held")
}

// lostAnswers lets the host act on each request, and then fails the first three answers of each route in different ways.
func lostAnswers(s *session) {
	s.define("jobs: {}")
	var mu sync.Mutex
	requests, windows := map[string]int{}, map[string]bool{}
	s.behindProxy(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		route := r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:]
		mu.Lock()
		requests[route]++
		n := requests[route]
		if r.Header.Get("Idempotency-Key") != "" {
			windows[r.Header.Get("Parley-Idempotency-Window")] = true
		}
		mu.Unlock()
		if n > 3 || route == "receive" {
			host.ServeHTTP(w, r)
			return
		}
		host.ServeHTTP(httptest.NewRecorder(), r)
		switch n {
		case 1:
			panic(http.ErrAbortHandler)
		case 2:
			http.Error(w, "<html>Gateway Timeout</html>", http.StatusGatewayTimeout)
		case 3:
			<-r.Context().Done()
		}
	})
	s.client["timeout"] = 9000
	sent, started := s.begin("send", object{"body": "sent"}), s.begin("start_job", object{"body": "started"})
	s.equal("errors", sent().Code+started().Code, "")
	if stored := s.stored("messages", "body"); stored != "sent started" && stored != "started sent" {
		s.t.Errorf("stored %q, want each once", stored)
	}
	drain := s.work(2)
	s.equal("result", s.do("result", object{"name": field(started().Body, "id"), "uid": field(started().Body, "uid")}), "started")
	s.awaitEmpty()
	drain()
	s.equal("deliveries and errors", []any{len(s.events("started")), s.events("error")}, "[2,[]]")
	s.do("send", object{"body": 1, "options": object{"idempotency_key": "own"}})
	mu.Lock()
	defer mu.Unlock()
	s.equal("windows of generated and own keys", windows, `{"":true,"300000ms":true}`)
}

func errorCodesArrive(s *session) {
	s.fails("MessagingEntityNotFound", s.queue, "send", object{"body": 1})
	s.fails("MessagingEntityNotFound", s.queue, "work", nil)
	s.define("max_size: 1KiB, max_message_size: 1KiB")
	s.fails("NotAJobQueue", "", "start_job", object{"body": 1})
	s.fails("MessageSizeExceeded", "", "send", object{"body": strings.Repeat("x", 2000)})
	s.fails("BodyTooLarge", "", "send", object{"body": strings.Repeat("x", 5<<20)})
	s.do("send", object{"body": strings.Repeat("x", 800)})
	s.client["timeout"] = 4000 // less than Retry-After
	s.fails("QuotaExceeded", "", "send", object{"body": strings.Repeat("x", 800)})
	s.api("POST …/purge", "", nil)

	var mode atomic.Value
	s.behindProxy(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		switch mode.Load() {
		case "login":
			fmt.Fprint(w, "<html>Sign in</html>")
		case "redirect":
			http.Redirect(w, r, "/elsewhere", http.StatusFound)
		case "lose":
			host.ServeHTTP(httptest.NewRecorder(), r)
			w.Header().Set("Retry-After", "60")
			w.WriteHeader(http.StatusBadGateway)
		default:
			host.ServeHTTP(w, r)
		}
	})
	mode.Store("login")
	s.fails("UnexpectedResponse", "Sign in", "send", object{"body": 1})
	mode.Store("redirect")
	s.fails("UnexpectedResponse", "/elsewhere", "send", object{"body": 1})
	mode.Store("lose")
	key := s.fails("UnknownWhetherStored", "repeat the call", "send", object{"body": "once"}).IdempotencyKey
	mode.Store("")
	s.do("send", object{"body": "once", "options": object{"idempotency_key": key}})
	s.equal("stored", s.stored("messages", "body"), "once")
}

func lostLock(s *session) {
	s.define("lock_duration: 3s, retry: {initial: 0s}")
	var down atomic.Bool
	s.behindProxy(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			host.ServeHTTP(w, r)
		}
	})
	s.do("send", withProperties("m", 1, object{"ms": forever}))
	s.work(1)
	s.await(1, "started")
	down.Store(true)
	s.await(1, "interrupted")
	s.contains("reported", s.await(1, "error")[0].Body, "MessageLockLost")
	down.Store(false)
	s.await(1, "finished")
	s.awaitEmpty()
}

func operatedQueue(s *session) {
	s.define("")
	s.work(1)
	for i, disturb := range []func(){
		func() {},
		func() { s.api("PUT …/status", `{"status":"disabled"}`, nil) },
		func() { s.api("DELETE …", "", nil) },
	} {
		disturb()
		s.await(i, "error")
		s.define("")
		s.api("PUT …/status", `{"status":"active"}`, nil)
		s.do("send", object{"body": i})
		s.await(i+1, "finished")
		s.awaitEmpty()
	}
}

// killedHost sends to a queue that is being worked and to one that is not, where a doubled send would stay.
func killedHost(s *session) {
	const perRound = 20
	kept := *s
	kept.queue += "-kept"
	restart := s.ownHost(fmt.Sprintf("queues: [{name: %s, lock_duration: 3s, retry: {initial: 0s}}, {name: %s}]", s.queue, kept.queue))
	kept.client = s.client
	s.work(4)
	var replies []func() line
	var want []string
	send := func() {
		for range perRound {
			body := fmt.Sprintf("%03d", len(want))
			want = append(want, body)
			replies = append(replies, kept.begin("send", object{"body": body}), s.begin("send", withProperties(body, 1, object{"ms": 50})))
		}
	}
	send()
	s.await(2, "finished")
	must(s.t, s.host.Process.Signal(syscall.SIGSTOP)) // so that the kill is sure to meet requests under way
	send()
	s.do("send_batch", object{"body": []any{}}) // which needs no host: the driver has read the orders before it
	s.host.Kill()
	s.await(1, "error")
	restart()
	for _, reply := range replies {
		s.equal("a send's error", reply().Code, "")
	}
	s.awaitEmpty()
	handled := map[string]bool{}
	for _, l := range s.events("finished") {
		handled[l.ID] = true
	}
	s.equal("messages handled", len(handled), len(want))
	s.equal("dead letters", s.stored("deadletters", "message_id"), "")
	kept.host = s.host
	s.equal("stored", slices.Sorted(strings.FieldsSeq(kept.stored("messages", "body"))), want)
}

func killedWorker(s *session) {
	s.define("lock_duration: 3s, retry: {initial: 0s}")
	var batch []any
	for i := range 6 {
		batch = append(batch, object{"body": i, "session_id": fmt.Sprint(i % 3)})
	}
	s.do("send_batch", object{"body": batch})
	victim := s.withOwnDriver()
	victim.begin("work", object{"options": object{"concurrency": 6}, "ms": forever})
	victim.await(3, "started")
	victim.driver.kill()
	s.work(6)
	s.awaitEmpty()
	bySession := map[string]string{}
	for _, l := range s.events("started") {
		bySession[l.SessionID] += text(l.Body)
	}
	s.equal("messages by session", bySession, `{"0":"03","1":"14","2":"25"}`)
}

func terminatedWorker(shared *session) {
	s := shared.withOwnDriver()
	s.define("")
	for _, m := range []struct {
		id string
		ms int
	}{{"finishes", 1000}, {"hangs", forever}, {"waits", 0}} {
		s.do("send", withProperties(m.id, 1, object{"ms": m.ms}))
	}
	ended := s.begin("work", object{"options": object{"concurrency": 2, "drain_timeout": 2500}, "last": true})
	s.await(2, "started")
	must(s.t, s.driver.input.Close())
	must(s.t, s.driver.cmd.Process.Signal(syscall.SIGTERM))
	s.equal("the worker's error", ended().Code, "")
	<-s.driver.exited
	s.equal("exit code", s.driver.cmd.ProcessState.ExitCode(), 0)
	s.equal("finished and interrupted", s.await(1, "finished")[0].ID+" "+s.await(1, "interrupted")[0].ID, "finishes hangs")
	s.contains("released uncounted", s.stored("messages", "message_id", "status", "delivery_count"), "hangs ready 0")
}

func waitersOutliveTheHost(s *session) {
	restart := s.ownHost("queues: [{name: " + s.queue + ", jobs: {}}]")
	job := object{"name": "j", "uid": field(s.do("start_job", withProperties("j", 7, nil)), "uid")}
	result, watched := s.begin("result", job), s.begin("watch", job)
	s.await(1, "state")
	s.host.Kill()
	s.fails("HostUnreachable", s.host.URL, "send", object{"body": 1, "client": object{"url": s.host.URL, "token": "t", "timeout": 900}})
	restart()
	s.work(1)
	s.equal("result and the watch's error", []any{result().Body, watched().Code}, `[7,""]`)
}

// newerHost answers as a build might that has more statuses, fields and codes.
func newerHost(s *session) {
	var polls atomic.Int64
	signals := make(chan string, 2)
	s.behindProxy(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		w.Header().Set("Content-Type", "application/json")
		status := "hibernating"
		if body, _ := io.ReadAll(r.Body); r.Method == http.MethodPost {
			signals <- fmt.Sprint(r.URL.EscapedPath()[strings.Index(r.URL.EscapedPath(), "/jobs"):], "?", r.URL.RawQuery, " ", string(body), " ", len(r.Header.Get("Idempotency-Key")))
			w.WriteHeader(http.StatusAccepted)
		} else if polls.Add(1) > 2 {
			status = "completed"
		}
		fmt.Fprintf(w, `{"id":"j","uid":"u","status":%q,"result":7,"novelty":{}}`, status)
	})
	s.equal("status", field(s.do("signal", object{"name": "j", "uid": "u", "signal": "a/b", "body": "yes"}), "status"), "hibernating")
	s.equal("request", <-signals, `/jobs/j/signals/a%2Fb?uid=u "yes" 36`)
	s.equal("result and polls", []any{s.do("result", object{"name": "j", "uid": "u"}), polls.Load()}, "[7,3]")
}
