package server

import (
	"crypto/sha1"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/testkit/redistest"
)

func TestAQueueWhoseHostsCannotFetchIsNotHealthy(t *testing.T) {
	t.Parallel()
	var rejects atomic.Bool
	rejects.Store(true)
	proxy := redistest.NewProxy(t, redistest.Start(t, redistest.Config(`rename-command FCALL ""`)).Addr())
	var fetching sync.Map // the digests of scripts that deliver messages
	fetches := func(script string) bool {
		return strings.Contains(script, "-- turn: ") || strings.Contains(script, "-- plain: ")
	}
	proxy.Rewrite(func(words []string) {
		switch {
		case words[0] == "script" && fetches(words[2]):
			fetching.Store(fmt.Sprintf("%x", sha1.Sum([]byte(words[2]))), true)
		case words[0] == "eval" && fetches(words[1]) && rejects.Load():
			words[0] = "unknown"
		case words[0] == "evalsha" && rejects.Load():
			if _, isKnown := fetching.Load(words[1]); isKnown {
				words[0] = "unknown"
			}
		}
	})
	x := newReloadRig(t).start(onePlugin, Options{Redis: client.Options{URL: proxy.URL()}})
	_, err := x.broker.Send(t.Context(), "q", broker.Outgoing{Body: []byte("x")})
	x.must(err)
	queue := func() api.Queue {
		q, err := admin.New(x.client).Queue(t.Context(), "q")
		x.must(err)
		return q
	}
	redistest.Eventually(t, "the incident", func() bool {
		return strings.Contains(queue().HealthDetail, "Its hosts cannot fetch messages")
	})
	if q := queue(); q.Health != api.HealthBlocked {
		t.Errorf("the queue is %s", q.Health)
	}
	rejects.Store(false)
	redistest.Eventually(t, "the recovery", func() bool { q := queue(); return q.Counts.Total == 0 && len(q.Incidents) == 0 })
}
