package guest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// TestInstanceReuse: whatever an attempt did, the next one sees nothing of it (wasm-instance-reuse).
func TestInstanceReuse(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{Limits: Limits{Time: 50 * time.Millisecond}})
	for _, c := range []struct {
		body    string
		verdict model.Verdict
		reason  string
	}{
		{"u", model.VerdictRollback, model.ReasonTrap},
		{"l", model.VerdictRollback, model.ReasonDeadlineExceeded},
		{"0", model.VerdictCommit, ""},
		{"3", model.VerdictRollback, model.ReasonHandlerError},
		{"r", model.VerdictRollback, model.ReasonStackOverflow},
	} {
		r := attemptOf(t, p, c.body)
		reason := r.Settlement.FailReason
		if c.body == "r" && reason == model.ReasonDeadlineExceeded {
			reason = model.ReasonStackOverflow // whichever limit is first
		}
		if r.Settlement.Verdict != c.verdict || reason != c.reason {
			t.Errorf("%s: %+v", c.body, r.Settlement)
		}
		if n := p.Idle(); n != 0 {
			t.Errorf("after %s an instance stayed in the pool", c.body)
		}
		wantCommit(t, attemptOf(t, p, "b"))
	}
	concurrent(t, p, 16, 200)
}

// TestDeadLetterKeepsInstance: a dead letter that the handler asked for drops what was staged, and not the instance.
func TestDeadLetterKeepsInstance(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{})
	for number := range int64(2) {
		m := plain("d")
		m.SequenceNumber, m.MessageID = number, fmt.Sprint("dead ", number)
		if r := p.Run(t.Context(), invocation(m)); r.Settlement.Verdict != model.VerdictDeadLetter || len(r.Settlement.Effects) > 0 {
			t.Fatalf("%+v", r.Settlement)
		}
		if n := p.Idle(); n != 1 {
			t.Fatalf("%d instances wait after a dead letter, want 1", n)
		}
	}
	if r := attemptOf(t, p, "b"); r.Settlement.Verdict != model.VerdictRollback {
		t.Errorf("the next attempt had another instance: %+v", r.Settlement)
	}
	if r := attemptOf(t, p, "9"); r.Settlement.Verdict != model.VerdictRollback || p.Idle() != 0 {
		t.Errorf("after a rollback %d instances wait: %+v", p.Idle(), r.Settlement)
	}
}

// concurrent runs total messages on workers goroutines; each must have an instance that no failed attempt touched.
func concurrent(t *testing.T, p *Plugin, workers, total int) {
	t.Helper()
	var next atomic.Int64
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for next.Add(1) <= int64(total) {
				inv := invocation(plain("9"))
				if r := p.Run(context.Background(), inv); r.Settlement.Verdict != model.VerdictRollback || r.Settlement.Unit != inv.Unit {
					t.Errorf("%+v", r.Settlement)
				}
				if r := p.Run(context.Background(), invocation(plain("b"))); r.Settlement.Verdict != model.VerdictCommit {
					t.Errorf("%+v", r.Settlement)
				}
			}
		})
	}
	wg.Wait()
}

// TestPooledInstanceIsKept: an instance that commits is used again, up to MaxInvocations; a per_attempt one never.
func TestPooledInstanceIsKept(t *testing.T) {
	for _, c := range []struct {
		name string
		opts Options
		same bool // the second attempt sees the global of the first
		idle int
	}{
		{"pooled", Options{}, true, 0},
		{"one invocation", Options{MaxInvocations: 1}, false, 0},
		{"per attempt", Options{Instances: PerAttempt}, false, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := load(t, wat(t, "trouble"), c.opts)
			wantCommit(t, attemptOf(t, p, "?")) // sets the global and commits
			r := attemptOf(t, p, "b")
			if same := r.Settlement.Verdict == model.VerdictRollback; same != c.same {
				t.Errorf("same instance: %v, want %v", same, c.same)
			}
		})
	}
}

// TestCloseIdle: a host that has become idle gives its instances back.
func TestCloseIdle(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{})
	burst(t, p, 8)
	if n := p.Idle(); n == 0 {
		t.Fatal("nothing is idle")
	}
	p.CloseIdle(1)
	if n := p.Idle(); n != 1 {
		t.Errorf("%d idle instances, want 1", n)
	}
	p.CloseIdle(0)
	wantCommit(t, attemptOf(t, p, "b"))
}

// burst holds n attempts inside the guest at the same time.
func burst(t *testing.T, p *Plugin, n int) {
	t.Helper()
	var wg sync.WaitGroup
	for range n {
		wg.Go(func() { wantCommitOf(t, p) })
	}
	wg.Wait()
}

func wantCommitOf(t *testing.T, p *Plugin) {
	if r := p.Run(context.Background(), invocation(plain("p"))); r.Settlement.Verdict != model.VerdictCommit {
		t.Errorf("%+v", r.Settlement)
	}
}

// TestBurst: however many attempts come at once, no more than MaxInstances run; the others wait (host-burst).
func TestBurst(t *testing.T) {
	const limit, callers = 4, 32
	p := load(t, wat(t, "trouble"), Options{MaxInstances: limit})
	var running, most atomic.Int64
	release := make(chan struct{})
	var wg sync.WaitGroup
	for range callers {
		wg.Go(func() {
			inv := invocation(plain("c"))
			inv.Unit.Messages[0].Conversation, inv.Unit.Group = newHandle, "g:1"
			inv.Effects = effects{check: func(ctx context.Context, _ *model.Effect) error {
				n := running.Add(1)
				for m := most.Load(); n > m && !most.CompareAndSwap(m, n); m = most.Load() {
				}
				<-release
				running.Add(-1)
				return nil
			}}
			if r := p.Run(context.Background(), inv); r.Settlement.Verdict != model.VerdictRollback {
				t.Errorf("%+v", r.Settlement)
			}
		})
	}
	redistest.Eventually(t, "every instance is at work", func() bool { return running.Load() >= limit })
	other := load(t, wat(t, "empty"), Options{})
	wantCommit(t, attemptOf(t, other, ""))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if r := p.Run(ctx, invocation(plain("b"))); r.Settlement.Verdict != model.VerdictRelease {
		t.Errorf("a waiting attempt whose context ends: %+v", r.Settlement)
	}
	close(release)
	wg.Wait()
	if n := most.Load(); n != limit {
		t.Errorf("%d attempts ran at once, want %d", n, limit)
	}
}

// TestCloseWaits: Close lets attempts in flight end, and stops them when its context ends.
func TestCloseWaits(t *testing.T) {
	p, err := Load(t.Context(), wat(t, "trouble"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan struct{})
	verdict := make(chan model.Verdict)
	go func() {
		inv := invocation(plain("e"))
		var once sync.Once
		inv.Effects = effects{check: func(context.Context, *model.Effect) error {
			once.Do(func() { close(started) })
			return broker.ErrQuota // the guest sends for ever
		}}
		verdict <- p.Run(context.Background(), inv).Settlement.Verdict
	}()
	<-started
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	closed := make(chan error)
	go func() { closed <- p.Close(ctx) }()
	if v := <-verdict; v != model.VerdictRelease && v != model.VerdictRollback {
		t.Errorf("verdict %d", v)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
	if r := attemptOf(t, p, "b"); r.Settlement.Verdict != model.VerdictRelease {
		t.Errorf("a closed plugin ran: %+v", r.Settlement)
	}
	if err := p.Close(t.Context()); err != nil {
		t.Errorf("the second Close: %v", err)
	}
}

// TestSameBytesTwice: a plugin is not hurt by the end of another one with the same bytes.
func TestSameBytesTwice(t *testing.T) {
	one := load(t, wat(t, "trouble"), Options{})
	two, err := Load(t.Context(), wat(t, "trouble"), Options{CacheDir: one.opts.CacheDir, Limits: Limits{Memory: 1 << 20}})
	if err != nil {
		t.Fatal(err)
	}
	if one.Digest() != two.Digest() {
		t.Error("the digests differ")
	}
	wantRollback(t, attemptOf(t, two, "g"), model.ReasonMemoryLimit, "limit of 1 MiB")
	done := make(chan model.Verdict)
	go func() { done <- attemptOf(t, one, "p").Settlement.Verdict }()
	if err := two.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if v := <-done; v != model.VerdictCommit {
		t.Errorf("verdict %d", v)
	}
	wantRollback(t, attemptOf(t, one, "u"), model.ReasonTrap, "unreachable")
	wantCommit(t, attemptOf(t, one, "b"))
}
