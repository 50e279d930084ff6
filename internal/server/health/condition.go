package health

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"
)

// Condition is something that has to hold before a host is ready.
type Condition int

// The conditions, in the order in which a host meets them.
const (
	Connected Condition = iota // to Redis
	Applied                    // its file
	Compiled                   // all of its plugins
	conditions
)

// lacking says what is wrong while a condition is not met.
var lacking = [conditions]string{
	Connected: "not connected to Redis",
	Applied:   "the config file is not applied yet",
	Compiled:  "not all plugins are compiled",
}

const (
	// draining is what is wrong with a host that ends.
	draining = "draining for shutdown"
	// silent is what is wrong with a host that has lost its Redis.
	silent = "Redis does not answer"
)

// ErrNoWrites is returned by the check of MeetConnected when Redis answers but rejects writes.
var ErrNoWrites = errors.New("writes are rejected by Redis")

// ErrCredentials is returned by that check while the host waits for a password that Redis accepts.
var ErrCredentials = errors.New("the credentials are rejected by Redis")

// ErrNoTokens is returned by that check when Redis accepts writes, but the API can authenticate nobody.
var ErrNoTokens = errors.New("the API cannot read its tokens from Redis; on a Cluster, check the master that has them")

// How long Redis may take to answer a probe, and how long its answer is good for: whoever probes often does not load it.
const (
	pingTimeout = time.Second
	pingGood    = time.Second
)

// state is how a host is.
type state struct {
	mu       sync.Mutex // guards the fields below; held while Redis is asked, so that probes share an answer
	met      [conditions]bool
	draining bool
	waitsFor string
	ping     func(context.Context) error // nil: nobody to ask yet
	asked    time.Time                   // when ping was called last
	failure  error                       // what it returned then
}

// missing says what keeps the host from being ready, "" when nothing does.
func (s *state) missing(ctx context.Context) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining {
		return draining
	}
	if s.waitsFor != "" {
		return s.waitsFor
	}
	var lacks []string
	for c, met := range s.met {
		if !met {
			lacks = append(lacks, lacking[c])
		}
	}
	switch err := s.checkRedis(ctx); {
	case errors.Is(err, ErrNoWrites):
		lacks = append(lacks, ErrNoWrites.Error())
	case errors.Is(err, ErrNoTokens):
		lacks = append(lacks, ErrNoTokens.Error())
	case errors.Is(err, ErrCredentials):
		lacks = append(lacks, ErrCredentials.Error())
	case err != nil:
		lacks = append(lacks, silent)
	}
	return strings.Join(lacks, "; ")
}

// checkRedis returns the result of ping, cached for a second.
func (s *state) checkRedis(ctx context.Context) error {
	if s.ping != nil && time.Since(s.asked) >= pingGood {
		// The probe that asks may give up before others want the answer.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pingTimeout)
		defer cancel()
		s.failure = s.ping(ctx)
		s.asked = time.Now()
	}
	return s.failure
}
