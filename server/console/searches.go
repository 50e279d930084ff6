package console

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Limits of background searches, per kind.
const (
	maxSearches     = 16                      // kept; a new one replaces the least recently viewed
	searchAbandoned = 45 * time.Second        // a search that no page asks for stops; hidden tabs ask every 15 s
	searchPatience  = 80 * time.Millisecond   // a page waits this long for the result before it shows progress
	searchMinAge    = 1500 * time.Millisecond // a result is reused at least this long
	searchMaxAge    = time.Minute             // and refreshed after this long, even if the counts are the same
)

// searches runs long reads in the background, so that a page can show their progress and cancel them. A read publishes its result, of type R,
// as often as it likes.
type searches[R any] struct {
	mu    sync.Mutex
	byKey map[string]*searchSlot[R]
}

type searchFunc[R any] func(ctx context.Context, publish func(R)) error

type searchSlot[R any] struct {
	shown   *search[R]
	refresh *search[R] // replaces shown when it is done
	viewed  time.Time
}

type search[R any] struct {
	result  atomic.Pointer[R]
	version string // of the data when it started
	cancel  context.CancelFunc
	idle    *time.Timer // cancels it

	done     chan struct{} // closed after the fields below are set
	err      error
	stopped  bool
	finished time.Time
	took     time.Duration
}

// searchState is how far a search is.
type searchState struct {
	Running, Stopped bool
	Finished         time.Time
	err              error
}

// Complete reports whether the result covers everything.
func (s searchState) Complete() bool { return !s.Running && !s.Stopped && s.err == nil }

func (s *search[R]) state() searchState {
	select {
	case <-s.done:
		return searchState{Stopped: s.stopped, Finished: s.finished, err: s.err}
	default:
		return searchState{Running: true}
	}
}

// outdated reports whether to search again. A slow search is repeated less often, so that an open tab cannot keep Redis busy.
func (s *search[R]) outdated(version string) bool {
	state := s.state()
	if state.Running || state.Stopped {
		return false
	}
	age := time.Since(s.finished)
	if s.err != nil {
		return age >= searchMinAge
	}
	return age >= max(searchMinAge, 10*s.took) && (version != s.version || age >= searchMaxAge)
}

// get returns the search for key, and starts it if there is none. While an outdated result is refreshed, it is still returned.
func (c *searches[R]) get(b *background, key, version string, run searchFunc[R]) (R, searchState) {
	latest := c.touch(b, key, version, run)
	select {
	case <-latest.done:
	case <-time.After(searchPatience):
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if slot := c.byKey[key]; slot != nil {
		slot.promote()
		latest = slot.shown
	}
	state := latest.state() // first, so that a search that is done has its final result
	return *latest.result.Load(), state
}

// take is get for a confirmation, whose count must be current: it returns a complete result only once, and never an outdated one.
func (c *searches[R]) take(b *background, key, version string, run searchFunc[R]) (R, searchState) {
	c.mu.Lock()
	if slot := c.byKey[key]; slot != nil && slot.shown.outdated(version) {
		delete(c.byKey, key)
	}
	c.mu.Unlock()
	result, state := c.get(b, key, version, run)
	if state.Complete() {
		c.control(key, "restart")
	}
	return result, state
}

// touch returns the newest search of a slot.
func (c *searches[R]) touch(b *background, key, version string, run searchFunc[R]) *search[R] {
	c.mu.Lock()
	defer c.mu.Unlock()
	slot := c.byKey[key]
	if slot == nil {
		c.makeRoom()
		slot = &searchSlot[R]{shown: startSearch(b, version, run)}
		c.byKey[key] = slot
	}
	slot.viewed = time.Now()
	slot.promote()
	if slot.refresh == nil && slot.shown.outdated(version) {
		slot.refresh = startSearch(b, version, run)
	}
	latest := cmp.Or(slot.refresh, slot.shown)
	if latest.state().Running {
		latest.idle.Reset(searchAbandoned)
	}
	return latest
}

func (slot *searchSlot[R]) promote() {
	if slot.refresh == nil {
		return
	}
	if state := slot.refresh.state(); state.Stopped {
		slot.refresh = nil
	} else if !state.Running {
		slot.shown, slot.refresh = slot.refresh, nil
	}
}

func (slot *searchSlot[R]) cancel() {
	slot.shown.cancel()
	if slot.refresh != nil {
		slot.refresh.cancel()
	}
}

func startSearch[R any](b *background, version string, run searchFunc[R]) *search[R] {
	ctx, cancel := context.WithCancel(b.life)
	s := &search[R]{version: version, cancel: cancel, idle: time.AfterFunc(searchAbandoned, cancel), done: make(chan struct{})}
	s.result.Store(new(R))
	b.spawn(func() {
		defer close(s.done)
		defer cancel()
		defer s.idle.Stop()
		start := time.Now()
		if s.err = run(ctx, func(result R) { s.result.Store(&result) }); s.err != nil && ctx.Err() != nil {
			s.err, s.stopped = nil, true
		}
		s.finished, s.took = time.Now(), time.Since(start)
	})
	return s
}

func (c *searches[R]) makeRoom() {
	if c.byKey == nil {
		c.byKey = map[string]*searchSlot[R]{}
	}
	if len(c.byKey) < maxSearches {
		return
	}
	oldest := ""
	for key, slot := range c.byKey {
		if oldest == "" || slot.viewed.Before(c.byKey[oldest].viewed) {
			oldest = key
		}
	}
	c.byKey[oldest].cancel()
	delete(c.byKey, oldest)
}

// control handles the buttons of a search: "stop" keeps its partial result, and anything else discards it, so that the next view starts again.
func (c *searches[R]) control(key, action string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if slot := c.byKey[key]; slot != nil {
		slot.cancel()
		if action != "stop" {
			delete(c.byKey, key)
		}
	}
}

// clear discards the results, which a change has outdated. Searches that are running or were stopped stay, because somebody is watching them.
func (c *searches[R]) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, slot := range c.byKey {
		if state := slot.shown.state(); !state.Running && !state.Stopped {
			slot.cancel()
			delete(c.byKey, key)
		}
	}
}
