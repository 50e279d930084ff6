package server

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	// outageGap is the longest pause between two failed calls of one outage. Successes do not end it: reads may work while writes fail.
	outageGap = 3 * time.Second
	// shortestOutage separates an outage from a broken connection that a retry repairs.
	shortestOutage = 500 * time.Millisecond
)

// Outage is a period in which this client's calls failed because of Redis or the network.
type Outage struct{ From, To time.Time }

// outages records the latest outage: of each hash tag on a sharded server, else of the whole server.
type outages struct {
	perTag bool
	mu     sync.Mutex // guards latest
	latest map[string]Outage
}

// LastOutage returns the latest outage that affected key. A lease or heartbeat that expired during it is no sign of a crash.
func (s *Server) LastOutage(key string) (o Outage, ok bool) {
	s.outages.mu.Lock()
	defer s.outages.mu.Unlock()
	o = s.outages.latest[s.outages.scope(key)]
	return o, o.To.Sub(o.From) >= shortestOutage
}

// NoteFailure records a failed call that began at start and went straight to a Cluster node, bypassing the client's hooks.
func (s *Server) NoteFailure(start time.Time, cmd redis.Cmder) { s.outages.note(start, cmd, cmd.Err()) }

// scope returns the hash tag of the first key among args, or "" when outages are not tracked by tag.
func (h *outages) scope(args ...any) string {
	for _, arg := range args {
		if key, _ := arg.(string); h.perTag && strings.HasPrefix(key, "{") {
			tag, _, _ := strings.Cut(key, "}")
			return tag
		}
	}
	return ""
}

func (h *outages) note(start time.Time, cmd redis.Cmder, err error) {
	if err == nil || !Infrastructure(err) || errors.Is(err, context.Canceled) {
		return
	}
	scope := h.scope(cmd.Args()...)
	h.mu.Lock()
	defer h.mu.Unlock()
	o := h.latest[scope]
	if start.Sub(o.To) > outageGap || start.Before(o.From) {
		o.From = start
	}
	o.To = time.Now()
	h.latest[scope] = o
}
