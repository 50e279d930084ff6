package outbound

import (
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// messagesToOpen is how many different messages a destination must postpone in a row. One message that always fails says nothing about the others.
	messagesToOpen = 5
	firstProbe     = time.Second
	slowestProbe   = 10 * time.Second
	// A probe that hangs occupies a worker that other tenants could use, so the pause after it is this many times as long, up to longestRest.
	restPerProbeTime = 4
	longestRest      = time.Minute

	maxBreakers       = 10_000 // bounds the memory for any number of destinations
	maxSuspects       = 32
	openingsPerMinute = 60 // reported openings, limited so that they do not drown other events and log lines
)

// breakers are the circuit breakers of one plugin. Only a destination that has failed since its last success has one.
type breakers struct {
	changed func(destination string, open bool, reason string) // called under mu, so that changes are reported in order; may be nil

	mu           sync.Mutex
	failing      map[breakerID]*breaker
	reports      int
	reportsSince time.Time
}

type breaker struct {
	messages []uint64      // hashes of the uids postponed since the last success
	pause    time.Duration // between probes; 0: the breaker is closed
	openedAt time.Time
	to       Origin // set when it opens
	label    string // under which its opening was reported; "": it was not
	reason   string // of the last failure

	// The resources that failed have their own turn at probing, so that they cannot take every probe from one that would succeed.
	suspects         []breakerID
	nextProbe        time.Time // by any other resource
	nextSuspectProbe time.Time
	retryAt          time.Time // the latest that a Retry-After has asked for

	longestWait time.Duration  // of the calls that failed
	hungUntil   time.Time      // the longest timeout did not help, so probes are short until then
	shortProbes map[uint64]int // those that have timed out, by message

	recovered atomic.Bool // it was open and has closed
}

// openError is the ErrCircuitOpen of one call.
type openError struct {
	breaker    *breaker
	retryAfter time.Duration // what is left of a Retry-After; 0: none
	reason     string
}

func (e *openError) Error() string { return ErrCircuitOpen.Error() + " after: " + e.reason }
func (*openError) Unwrap() error   { return ErrCircuitOpen }

// probe is a call that open breakers have let through. It is zero for any other call.
type probe struct {
	breakers    []*breaker
	timeout     time.Duration
	isExclusive bool // the next one waits for its end
	isLongest   bool // its timeout has grown to Rules.MaxTime
}

// admit returns an openError unless a call may be sent. An open breaker lets one probe through in each pause.
func (bs *breakers) admit(r *route, rules *Rules) (p probe, err error) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	now := time.Now()
	for _, id := range [...]breakerID{r.tenant, r.origin} {
		b := bs.failing[id]
		if b == nil || b.pause == 0 {
			continue
		}
		if stop := b.stops(r, now); stop != nil {
			return probe{}, stop
		}
		p.breakers, p.timeout = append(p.breakers, b), max(p.timeout, b.probeTimeout(rules, r.message, now))
	}
	hasGrown := p.timeout > rules.Limits.Time
	p.isExclusive, p.isLongest = hasGrown || r.partial && p.breakers != nil, hasGrown && p.timeout == rules.MaxTime
	for _, b := range p.breakers {
		b.pause = min(2*b.pause, slowestProbe)
		next := now.Add(b.pause)
		if p.isExclusive {
			next = next.Add(p.timeout)
		}
		b.probeAt(r.resource, next)
	}
	return p, nil
}

func (b *breaker) stops(r *route, now time.Time) *openError {
	switch suspect := slices.Contains(b.suspects, r.resource); {
	case suspect && now.Before(b.retryAt):
		return &openError{b, b.retryAt.Sub(now), b.reason}
	case suspect && now.Before(b.nextSuspectProbe), !suspect && now.Before(b.nextProbe):
		return &openError{b, 0, b.reason}
	case b.owesLongProbe(r.message, now) && now.Before(b.nextSuspectProbe.Add(longestRest)): // short probes by others cost less
		return &openError{b, 0, b.reason}
	}
	return nil
}

func (b *breaker) probeAt(resource breakerID, next time.Time) {
	b.nextSuspectProbe = next
	if !slices.Contains(b.suspects, resource) {
		b.nextProbe = next
	}
}

// probeEnded schedules the next probe after one that began at start.
func (bs *breakers) probeEnded(r *route, p probe, start time.Time) {
	if len(p.breakers) == 0 {
		return
	}
	bs.mu.Lock()
	defer bs.mu.Unlock()
	now, took := time.Now(), time.Since(start)
	for _, b := range p.breakers {
		b.longestWait = max(b.longestWait, took)
		if p.isLongest {
			b.hungUntil, b.shortProbes = now.Add(restPerProbeTime*took), map[uint64]int{}
		} else if now.Before(b.hungUntil) && took >= p.timeout {
			b.shortProbes[r.message]++
		}
		if r.partial {
			b.probeAt(r.resource, now.Add(max(b.pause, min(restPerProbeTime*took, longestRest))))
		} else if p.isExclusive {
			b.probeAt(r.resource, now.Add(b.pause))
		}
	}
}

// succeeded closes one of the breakers of a call that began at start.
func (bs *breakers) succeeded(r *route, id breakerID, start time.Time) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	b := bs.failing[id]
	if b == nil {
		return
	}
	if start.Before(b.openedAt) && time.Now().Before(b.retryAt) && slices.Contains(b.suspects, r.resource) {
		return // the call began before the breaker opened, so the later Retry-After wins
	}
	bs.close(id, b)
}

func (bs *breakers) close(id breakerID, b *breaker) {
	delete(bs.failing, id)
	b.recovered.Store(b.pause > 0)
	if b.label != "" {
		bs.changed(b.label, false, "")
	}
}

// closeAll forgets every failure.
func (bs *breakers) closeAll() {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	for id, b := range bs.failing {
		bs.close(id, b)
	}
}

// postponed notes that an outage has postponed the message with that uid, and returns the breaker that counts it.
func (bs *breakers) postponed(o *outage, uid, reason string) *breaker {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	r, id, now := o.route, o.route.tenant, time.Now()
	if id == 0 || o.unreachable {
		id = r.origin
	}
	b := bs.failing[id]
	if b == nil {
		b = bs.add(id)
	}
	b.note(r.resource, o.retryAfter, now)
	b.longestWait = max(b.longestWait, o.waited)
	b.reason = fmt.Sprintf("%.200s", reason) // a certificate error can list thousands of names
	message := maphash.String(breakerSeed, uid)
	if b.pause > 0 || slices.Contains(b.messages, message) {
		return b
	}
	if b.messages = append(b.messages, message); len(b.messages) < o.threshold(id) {
		return b
	}
	b.messages, b.pause, b.openedAt, b.to = nil, firstProbe, now, r.to
	b.nextProbe, b.nextSuspectProbe = later(b.nextProbe, now.Add(firstProbe)), now.Add(firstProbe)
	if bs.changed != nil && bs.mayReport(now) {
		b.label = r.label(id)
		bs.changed(b.label, true, reason)
	}
	return b
}

// threshold is how many messages open the breaker id. A tenant's opens sooner if it was told to wait, or if it occupies workers by hanging.
func (o *outage) threshold(id breakerID) int {
	switch {
	case id == o.tenant && o.rateLimited && o.retryAfter > 0:
		return 1
	case id == o.tenant && o.limit != "":
		return 2
	}
	return messagesToOpen
}

// note records a failure of resource. A Retry-After from many resources probably holds for the others too, but they may be another customer's.
func (b *breaker) note(resource breakerID, retryAfter time.Duration, now time.Time) {
	if !slices.Contains(b.suspects, resource) {
		b.suspects = append(b.suspects[max(0, len(b.suspects)+1-maxSuspects):], resource)
	}
	b.retryAt = later(b.retryAt, now.Add(retryAfter))
	if len(b.suspects) >= messagesToOpen {
		b.nextProbe = later(b.nextProbe, now.Add(min(retryAfter, longestRest)))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (bs *breakers) mayReport(now time.Time) bool {
	if now.Sub(bs.reportsSince) >= time.Minute {
		bs.reports, bs.reportsSince = 0, now
	}
	bs.reports++
	return bs.reports <= openingsPerMinute
}

// add makes a breaker. When there are too many it drops one, if possible one that is closed.
func (bs *breakers) add(id breakerID) *breaker {
	if bs.failing == nil {
		bs.failing = map[breakerID]*breaker{}
	}
	const candidates = 64
	spared := 0
	for other, b := range bs.failing {
		if len(bs.failing) < maxBreakers {
			break
		}
		if spared++; b.pause == 0 || spared == candidates {
			delete(bs.failing, other)
		}
	}
	bs.failing[id] = &breaker{}
	return bs.failing[id]
}
