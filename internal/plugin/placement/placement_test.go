package placement

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fleet is a broker with one backlog, and the hosts on it. It records what they do, as HOST's rank@TIME.
type fleet struct {
	t     *testing.T
	began time.Time
	hosts []*Placement // in the order of their rank for the queue
	loads []*Loads

	mu                sync.Mutex
	listed            map[string]time.Time
	listeners         []func(string)
	isAwake, hasReady bool
	working, checks   int
	err               error
	acts              []string
}

func (f *fleet) RenewPeer(_ context.Context, peer string, ttl time.Duration) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.listed[peer] = time.Now().Add(ttl)
	maps.DeleteFunc(f.listed, func(_ string, until time.Time) bool { return !until.After(time.Now()) })
	return slices.Collect(maps.Keys(f.listed)), nil
}

func (f *fleet) Backlog(context.Context, string) (bool, bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.checks++
	return f.isAwake, f.hasReady, f.err
}

func (f *fleet) WorkingHosts(context.Context, string) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.working, nil
}

func (f *fleet) Wakes(ctx context.Context, wake func(string)) error {
	f.set(func() { f.listeners = append(f.listeners, wake) })
	<-ctx.Done()
	return nil
}

func (f *fleet) set(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fleet) join(name string, queues ...string) *Placement {
	p := New(name, f, f)
	p.Serve(queues, []Template{{Name: "t-*", MaxReaders: 2}})
	p.Join(f.t.Context())
	return p
}

func (p *Placement) rankOf(queue string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, isOfFile := p.wokenAt[queue]; isOfFile {
		return p.rank(p.fileGroup, queue)
	}
	return p.rank(groupOf("t-*"), queue)
}

func inFleet(t *testing.T, hosts int, queue string, test func(*fleet)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, began: time.Now(), listed: map[string]time.Time{}}
		for i := range hosts {
			f.hosts = append(f.hosts, f.join(fmt.Sprint("host-", i), "q"))
		}
		for _, p := range f.hosts {
			p.Join(f.t.Context())
		}
		slices.SortFunc(f.hosts, func(a, b *Placement) int { return a.rankOf(queue) - b.rankOf(queue) })
		for rank, p := range f.hosts {
			act := func(string) { f.set(func() { f.acts = append(f.acts, fmt.Sprint(rank, "@", time.Since(f.began))) }) }
			f.loads = append(f.loads, p.Loads(f.t.Context(), act))
			go func() { _ = p.Wakes(t.Context(), act) }()
		}
		synctest.Wait()
		test(f)
	})
}

func (f *fleet) wakeReaders(queue string) {
	f.set(func() { f.isAwake, f.hasReady = true, true })
	for _, wake := range f.listeners {
		wake(queue)
	}
}

func (f *fleet) wakeLoads() {
	f.set(func() { f.isAwake, f.hasReady = true, true })
	for rank, l := range f.loads {
		if l.Woken("t-a") != (rank == 0) {
			f.t.Errorf("host %d is wrong about loading at once", rank)
		}
	}
}

func (f *fleet) sleepAfter(d time.Duration) {
	time.Sleep(d)
	f.set(func() { f.isAwake, f.hasReady = false, false })
}

func (f *fleet) wantActs(after time.Duration, want string) {
	f.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	f.set(func() {
		if slices.Sort(f.acts); fmt.Sprint(f.acts) != want {
			f.t.Errorf("got %v, want %s", f.acts, want)
		}
		f.acts = nil
	})
}

func TestOnlyTheFirstHostTakesAMessageOfAQuietQueue(t *testing.T) {
	inFleet(t, 3, "q", func(f *fleet) {
		f.wakeReaders("q")
		f.sleepAfter(time.Millisecond)
		f.wantActs(499*time.Millisecond, "[0@0s]")
		f.wakeReaders("q") // it is no longer quiet
		f.wantActs(2*time.Second, "[0@500ms 1@500ms 2@500ms]")
		f.wakeReaders("q")
		f.wantActs(time.Second, "[0@2.5s 1@2.505s 2@2.505s]")
	})
}

func TestAFurtherCopyOfAPluginGetsOnlyWhatTheFirstLeaves(t *testing.T) {
	inFleet(t, 2, "t-a", func(f *fleet) {
		f.hosts[1].SetLoaded("t-a", true)
		for range 3 {
			f.wakeReaders("t-a")
			time.Sleep(4 * time.Millisecond)
		}
		f.wantActs(time.Second, "[0@0s 0@4ms 0@8ms 1@13ms]")
	})
}

func TestAHostHelpsWhenABacklogFormsBehindBusyWorkers(t *testing.T) {
	inFleet(t, 2, "q", func(f *fleet) {
		f.wakeReaders("q")
		f.set(func() { f.hasReady = false })
		f.wantActs(10*time.Millisecond, "[0@0s]")
		f.set(func() { f.hasReady = true }) // the queue is awake, so there is no wake-up
		f.wantActs(time.Second, "[1@25ms]")
	})
}

func TestAHostThatCannotCheckActs(t *testing.T) {
	inFleet(t, 2, "q", func(f *fleet) {
		f.err = errors.New("down")
		f.wakeReaders("q")
		f.sleepAfter(0)
		f.wantActs(time.Second, "[0@0s 1@5ms]")
	})
}

func TestABacklogRecruitsHostsInTheirOrder(t *testing.T) {
	inFleet(t, 5, "t-a", func(f *fleet) {
		f.wakeLoads()
		f.wantActs(10*time.Second, "[1@1s 2@2s 3@5s]")
		f.loads[4].Polled("t-a")
		time.Sleep(time.Second)
		f.loads[4].Polled("t-a")
		f.wantActs(10*time.Second, "[4@15s]")
	})
}

func TestAQueueThatKeepsSleepingRecruitsNobody(t *testing.T) {
	inFleet(t, 3, "t-a", func(f *fleet) {
		for range 10 {
			f.wakeLoads()
			time.Sleep(900 * time.Millisecond)
		}
		f.sleepAfter(0)
		f.wantActs(time.Minute, "[]")
		if f.checks != 2 {
			t.Errorf("the hosts made %d checks", f.checks)
		}
	})
}

func TestNoCopyIsLoadedWhileEnoughHostsHoldWorkers(t *testing.T) {
	inFleet(t, 2, "t-a", func(f *fleet) {
		f.working = 2
		f.wakeLoads()
		f.wantActs(9500*time.Millisecond, "[]")
		f.set(func() { f.working = 1 })
		f.wantActs(time.Second, "[1@10s]")
	})
}

func TestTheNextHostTakesThePlaceOfOneThatDrainsOrDies(t *testing.T) {
	inFleet(t, 4, "t-a", func(f *fleet) {
		draining, drain := context.WithCancel(f.t.Context())
		go f.hosts[0].Run(draining)
		go f.hosts[2].Run(f.t.Context())
		wantProves := func(want bool) {
			t.Helper()
			if synctest.Wait(); f.hosts[3].Proves(f.t.Context(), "t-a") != want {
				t.Errorf("the fourth host has the rank %d", f.hosts[3].rankOf("t-a"))
			}
		}
		drain()
		wantProves(false)
		if f.hosts[3].rankOf("t-a") != 2 {
			t.Error("the draining host is still ranked")
		}
		time.Sleep(peerTTL)
		wantProves(true)
	})
}

func TestAFullHostLeavesItsTryOfAVersionToTheNext(t *testing.T) {
	inFleet(t, 4, "t-a", func(f *fleet) {
		provers := func() (ranks []int) {
			for rank, p := range f.hosts {
				if p.Proves(f.t.Context(), "t-a") {
					ranks = append(ranks, rank)
				}
			}
			return ranks
		}
		if got := provers(); !slices.Equal(got, []int{0, 1}) {
			t.Errorf("with room, %v try it", got)
		}
		f.hosts[0].SetFull(true)
		if got := provers(); !slices.Equal(got, []int{0, 1, 2}) {
			t.Errorf("when the first is full, %v try it", got)
		}
	})
}

func TestHostsAreRankedOnlyAmongThoseThatServeAQueue(t *testing.T) {
	inFleet(t, 3, "q", func(f *fleet) {
		other := f.join("other", "q", "r")
		for _, p := range f.hosts {
			p.Join(f.t.Context())
		}
		if other.rankOf("q") != 0 || f.hosts[0].rankOf("q") != 0 {
			t.Error("hosts with different queues rank each other")
		}
		firsts := make([]int, 4)
		for n := range 4000 {
			for i, p := range append(slices.Clone(f.hosts), other) {
				if p.rankOf(fmt.Sprint("t-", n)) == 0 {
					firsts[i]++
				}
			}
		}
		if slices.Min(firsts) < 900 || firsts[0]+firsts[1]+firsts[2]+firsts[3] != 4000 {
			t.Errorf("the hosts are first for %v plugins", firsts)
		}
	})
}
