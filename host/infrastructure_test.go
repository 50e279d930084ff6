package host_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestMain(m *testing.M) { redistest.Main(m) }

// strikes is how often each call fails, if it is made so often: more often than a queue forgives a handler.
const strikes = 6

// faults are the ways in which a call fails.
var faults = []struct {
	name  string
	times int
	whole bool // nothing of it was done: every message has one attempt
	add   func(p *redistest.Proxy, m redistest.Match) *redistest.Fault
}{
	{"refused", strikes, true, func(p *redistest.Proxy, m redistest.Match) *redistest.Fault {
		return p.Refuse(m, "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.")
	}},
	{"refused by a proxy", strikes, true, func(p *redistest.Proxy, m redistest.Match) *redistest.Fault {
		return p.Refuse(m, "ERR NOREPLICAS Not enough good replicas to write.")
	}},
	{"cut before", strikes, false, (*redistest.Proxy).CutRequest},
	{"cut reply", strikes, false, (*redistest.Proxy).CutReply},
	{"late", strikes, false, func(p *redistest.Proxy, m redistest.Match) *redistest.Fault {
		f := p.HoldReply(m)
		go func() {
			<-f.Hit()
			time.AfterFunc(150*time.Millisecond, f.Release)
		}()
		return f
	}},
	{"stalled", 1, false, (*redistest.Proxy).HoldReply}, // until the client gives the connection up
}

// call is a call that a host makes. Only what a host cannot do without it is said of a run: prepare makes it necessary.
type call struct {
	name  string
	match func(s *site) redistest.Match
	also  string        // another script, each of whose calls loses its reply once, so that this call is made
	lease time.Duration // the longest there is, unless said otherwise: what is found again was given back
}

func script(name string) func(*site) redistest.Match {
	return func(s *site) redistest.Match { return s.script(name) }
}

var hostCalls = []call{
	{name: "register", match: script("register")},
	{name: "turn", match: script("turn")},
	{name: "settle", match: func(s *site) redistest.Match { // one that commits what a handler did
		turn := s.script("turn")
		return func(words []string) bool { return turn(words) && slices.Contains(words, "re m1") }
	}},
	{name: "plain", match: script("plain")},
	{name: "resume", match: script("resume"), also: "turn"},
	{name: "renew", match: script("renew"), lease: 9 * time.Second},
	{name: "release", match: script("release")},
	{name: "reap", match: script("reap")},
	{name: "due", match: script("due")},
	{name: "sweep", match: script("sweep")},
	{name: "txhead", match: script("txhead")},
	{name: "arrive", match: script("arrive")},
	{name: "txdone", match: script("txdone")},
	{name: "endpoints", match: func(s *site) redistest.Match { return redistest.Command("HMGET", "{"+s.ns+"/work}:ep") }},
	{name: "version", match: func(s *site) redistest.Match { return redistest.Command("GET", "{"+s.ns+"}:version") }},
	{name: "directory", match: func(s *site) redistest.Match { return redistest.Command("HGETALL", "{"+s.ns+"}:entities") }},
}

// TestNoFailureOfTheInfrastructureIsTheHandlers: every call that a host makes, failing in every way: nothing counts for a message, every message is
// handled exactly once, in order, and no queue goes OFF. What a failed call held is given back, since no lease ends while a run lasts.
func TestNoFailureOfTheInfrastructureIsTheHandlers(t *testing.T) {
	tier.Matrix(t)
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			var runs sync.WaitGroup
			for _, c := range hostCalls {
				s := newSite(t, c)
				runs.Go(func() {
					err := s.run(f.times, f.add)
					if err == nil && f.whole && c.also == "" {
						err = s.oneAttempt()
					}
					if err != nil {
						t.Errorf("%s %s: %v\n%s", c.name, f.name, err, s.log)
					}
				})
			}
			runs.Wait()
		})
	}
}

// run has a host do everything once while the call fails.
func (s *site) run(times int, add func(*redistest.Proxy, redistest.Match) *redistest.Fault) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	if err := s.prepare(ctx); err != nil {
		return fmt.Errorf("prepare: %w", err)
	}
	var struck []*redistest.Fault
	for range times {
		struck = append(struck, add(s.proxy, s.call.match(s)))
		if s.call.also != "" {
			s.proxy.CutReply(s.script(s.call.also))
		}
	}
	defer func() {
		for _, f := range struck {
			f.Release()
		}
	}()
	h, err := s.host()
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- h.Run(ctx) }()
	err = s.until("everything is handled, and the call has failed", func() bool { return s.done() && isHit(struck[0]) })
	if err == nil {
		err = s.more(ctx)
	}
	if err == nil {
		err = s.until("what came afterwards is handled", func() bool { return slices.Contains(s.bodies("plain"), "afterwards") && s.settled() })
	}
	stop()
	if rerr := <-ended; err == nil {
		err = rerr
	}
	if err == nil {
		err = s.check(context.Background())
	}
	return err
}

func isHit(f *redistest.Fault) bool {
	select {
	case <-f.Hit():
		return true
	default:
		return false
	}
}

// until polls cond for at most a minute.
func (s *site) until(what string, cond func() bool) error {
	for end := time.Now().Add(time.Minute); !cond(); <-time.After(20 * time.Millisecond) {
		if time.Now().After(end) {
			s.mu.Lock()
			defer s.mu.Unlock()
			return fmt.Errorf("still not: %s; attempts at %v", what, s.seen)
		}
	}
	return nil
}

func (s *site) host() (*host.Host, error) {
	lease := s.call.lease
	if lease == 0 {
		lease = model.MaxLease
	}
	cfg := host.Config{
		Readers: s.hosts, Waker: s.hosts, Maintainer: s.hosts, Name: "h", Lease: lease, PollInterval: 300 * time.Millisecond, IdleTimeout: 100 * time.Millisecond,
		Log: slog.New(slog.NewTextHandler(s.log, nil)),
	}
	for _, q := range []string{"home", "work", "late", "plain", "grave"} {
		cfg.Plugins = append(cfg.Plugins, host.PluginConfig{Name: q, Queue: q, Runner: handler{s}, MaxReaders: 1})
	}
	return host.New(cfg)
}

// done reports whether every message was handled at least once, and committed.
func (s *site) done() bool {
	for queue, want := range map[string][]string{
		"work": {"m0", "m1", "m2", "n0"}, "home": {"re m0", "re m1", "re m2", "re n0"}, "late": {"late 0", "late 1"},
		"plain": {"p0", "p1", "s0", "s1", "delayed"}, "grave": {"bones"},
	} {
		got := s.bodies(queue)
		for _, body := range want {
			if !slices.Contains(got, body) {
				return false
			}
		}
	}
	return s.settled()
}

// settled reports whether nothing waits or is held on the queues of the host.
func (s *site) settled() bool {
	for _, q := range []string{"home", "work", "late", "plain", "grave"} {
		info, err := s.admin.Queue(context.Background(), q)
		if err != nil || info.Counts.Total != 0 {
			return false
		}
	}
	return true
}

// check finds what was counted, doubled, out of order or OFF.
func (s *site) check(ctx context.Context) error {
	var wrong []string
	s.mu.Lock()
	wrong = append(wrong, s.counted...)
	s.mu.Unlock()
	for _, q := range []string{"home", "work", "late", "plain", "grave", "out"} {
		info, err := s.admin.Queue(ctx, q)
		if err != nil {
			return err
		}
		if info.Status != broker.QueueActive || info.Counts.DeadLetter != 0 {
			wrong = append(wrong, fmt.Sprintf("queue %s is %s with %d dead letters", q, info.Status, info.Counts.DeadLetter))
		}
	}
	rows, err := s.admin.Peek(ctx, "out", 0, 100)
	if err != nil {
		return err
	}
	var out []string
	for i := range rows {
		out = append(out, string(rows[i].Body))
	}
	slices.Sort(out)
	if got, want := strings.Join(out, ","), "out afterwards,out delayed,out p0,out p1,out s0,out s1"; got != want {
		wrong = append(wrong, fmt.Sprintf("sent on: %s; want %s", got, want))
	}
	for queue, order := range map[string][]string{"home": {"re m0", "re m1", "re m2"}, "work": {"m0", "m1", "m2"}, "late": {"late 0", "late 1"}} {
		if got := firsts(s.bodies(queue), order); !slices.Equal(got, order) {
			wrong = append(wrong, fmt.Sprintf("handled on %s in the order %v", queue, got))
		}
	}
	if len(wrong) > 0 {
		return fmt.Errorf("%s", strings.Join(wrong, "\n\t"))
	}
	return nil
}

// oneAttempt checks that no handler ran twice.
func (s *site) oneAttempt() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for queue, bodies := range s.seen {
		if sorted := slices.Sorted(slices.Values(bodies)); len(slices.Compact(sorted)) != len(bodies) {
			return fmt.Errorf("attempts on %s: %v; want one each", queue, bodies)
		}
	}
	return nil
}

// firsts are those of bodies that are in of, each where it first is.
func firsts(bodies, of []string) []string {
	var got []string
	for _, b := range bodies {
		if slices.Contains(of, b) && !slices.Contains(got, b) {
			got = append(got, b)
		}
	}
	return got
}
