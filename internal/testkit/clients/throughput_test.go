//go:build clients

package clients

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"

	"parley/internal/testkit/redistest"
)

// storeAtOnce makes 40 sends and job starts without ids, of which the broker rejects one.
func (s *session) storeAtOnce() {
	var calls []any
	var want, bodies []string
	for i := range 40 {
		call, outcome := object{"op": []string{"send", "start_job"}[i%2], "body": 100 + i, "options": object{}}, "stored"
		if i == 6 {
			call["options"], outcome = object{"time_to_live": forever}, "NotAllowedForJobs"
		} else {
			bodies = append(bodies, fmt.Sprint(100+i))
		}
		calls, want = append(calls, call), append(want, outcome)
	}
	outcomes := text(s.do("at_once", object{"body": calls, "traceparent": traceparent}))
	s.equal("outcomes", strings.Replace(outcomes, "UnknownWhetherStored", "NotAllowedForJobs", 1), want) // after a lost answer
	s.equal("stored", slices.Sorted(strings.FieldsSeq(s.stored("messages", "body"))), bodies)
	s.equal("messages in the trace", strings.Count(s.stored("messages", "properties"), traceID), len(bodies))
}

func joinedSends(s *session) {
	s.define("jobs: {}")
	var joined atomic.Int64
	s.behindProxy(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/joined") && joined.Add(1) == 1 { // its answer is lost
			host.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusGatewayTimeout)
			return
		}
		host.ServeHTTP(w, r)
	})
	s.storeAtOnce()
	s.equal("a request was shared", joined.Load() > 0, true)
}

func joinedSendsBehindAStrictProxy(s *session) {
	s.define("jobs: {}")
	s.behindProxy(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/joined") {
			http.NotFound(w, r)
			return
		}
		host.ServeHTTP(w, r)
	})
	s.storeAtOnce()
}

// sendNumbered gives each message its place as its id, and some of them properties.
func (s *session) sendNumbered(count int, properties map[int]object) {
	var batch []any
	for i := range count {
		m := object{"body": i, "id": fmt.Sprint(i)}
		if properties[i] != nil {
			m["properties"] = properties[i]
		}
		batch = append(batch, m)
	}
	s.do("send_batch", object{"body": batch})
}

func (s *session) countPrefetches() *atomic.Int64 {
	prefetches := new(atomic.Int64)
	s.behindProxy(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		if r.URL.Query().Has("prefetch") {
			prefetches.Add(1)
		}
		host.ServeHTTP(w, r)
	})
	return prefetches
}

func onlyQuickHandlersPrefetch(s *session) {
	s.define("")
	prefetches, slow := s.countPrefetches(), map[int]object{}
	for i := range 20 {
		slow[i] = object{"ms": 30}
	}
	s.sendNumbered(len(slow), slow)
	s.work(1)
	s.awaitEmpty()
	s.equal("prefetches for a slow handler", prefetches.Load(), 0)
	// On a busy machine even an empty handler can be slow for a while.
	const perRound, rounds = 50, 20
	sent := 0
	for ; prefetches.Load() == 0 && sent < rounds*perRound; sent += perRound {
		s.sendNumbered(perRound, nil)
		s.awaitEmpty()
	}
	s.equal("a quick handler has prefetched", prefetches.Load() > 0, true)
	s.equal("attempts", len(s.events("started")), len(slow)+sent)
}

func stuckHandlerReleases(s *session) {
	s.define("lock_duration: 5m")
	s.sendNumbered(300, map[int]object{200: {"ms": forever}})
	stuck := s.withOwnDriver()
	stuck.begin("work", nil)
	stuck.driver.await(s.t, 1, "the stuck handler", func(l line) bool { return l.Event == "started" && l.ID == "200" })
	s.work(1)
	redistest.Eventually(s.t, "only the stuck message is left", func() bool { return s.stored("messages", "message_id") == "200" })
	s.equal("second attempts", slices.ContainsFunc(s.events("started"), func(l line) bool { return l.Attempt > 1 }), false)
}

func crashWhilePrefetching(s *session) {
	s.define("lock_duration: 2s, max_delivery_count: 1")
	s.sendNumbered(300, map[int]object{200: {"do": "crash"}})
	isEmpty := func() bool { return s.stored("messages", "sequence_number") == "" }
	for crashes := 0; !isEmpty(); crashes++ {
		worker := s.withOwnDriver()
		worker.begin("work", nil)
		redistest.Eventually(s.t, "a crash or an empty queue", func() bool {
			select {
			case <-worker.driver.exited:
				return true
			default:
				return isEmpty()
			}
		})
		s.equal("the culprit is found", crashes < 5, true)
	}
	s.equal("dead letters", s.stored("deadletters", "message_id"), "200")
}
