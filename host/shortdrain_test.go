package host

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/model"
)

// sharingBroker is a fakeBroker that divides the slots of a queue equally among the hosts that have asked for some.
type sharingBroker struct {
	*fakeBroker
	asked map[string]bool // by host; guarded by mu
}

func newSharingBroker(queues ...string) *sharingBroker {
	b := &sharingBroker{newFakeBroker(queues...), map[string]bool{}}
	b.rtt = 200 * time.Microsecond
	return b
}

type sharingReader struct {
	*fakeReader
	sharing *sharingBroker
	opt     model.ReaderOptions
}

// room returns how many slots the host's share and the limit leave for a reader that holds current ones. The caller holds mu.
func (b *sharingBroker) room(q *fakeQueue, opt model.ReaderOptions, current int) int {
	share, free, siblings := max(opt.Limit/len(b.asked), 1), opt.Limit+current, -current
	for name, r := range q.readers {
		if free -= r.slots; strings.HasPrefix(name, opt.HostName+":") {
			siblings += r.slots
		}
	}
	kept := min(current, share/maxReadersPerQueue) // the readers of a host shrink evenly
	return max(min(share-siblings, free), kept)
}

func (b *sharingBroker) OpenReader(ctx context.Context, queue string, opt model.ReaderOptions) (model.Reader, error) {
	b.mu.Lock()
	b.asked[opt.HostName] = true
	opt.Slots = min(opt.Slots, b.room(b.queues[queue], opt, 0))
	b.mu.Unlock()
	r, err := b.fakeBroker.OpenReader(ctx, queue, opt)
	if r == nil {
		return nil, err
	}
	return sharingReader{r.(*fakeReader), b, opt}, nil
}

func (r sharingReader) ShareSlots(_ context.Context, wanted, occupied int) (model.SlotShare, error) {
	if err := r.b.begin("share", r.q.name); err != nil {
		return model.SlotShare{}, err
	}
	defer r.b.mu.Unlock()
	target := min(wanted, r.sharing.room(r.q, r.opt, r.slots))
	r.slots = max(target, min(r.slots, occupied))
	return model.SlotShare{Target: target, Granted: r.slots}, nil
}

// startHosts starts n hosts, a millisecond apart, whose attempts on each queue take 5 ms.
func (b *sharingBroker) startHosts(t *testing.T, n, limit int) (runners []*fakeRunner) {
	for i := range n {
		runner := &fakeRunner{handle: sleeps(5 * time.Millisecond)}
		runners = append(runners, runner)
		run(t, Config{Readers: b, Waker: b, Maintainer: b, Name: fmt.Sprint("h", i)}, func(c *Config) {
			for queue := range b.queues {
				c.Plugins = append(c.Plugins, PluginConfig{Name: queue, Queue: queue, Runner: runner, MaxReaders: limit})
			}
		}).broker = b.fakeBroker
		time.Sleep(time.Millisecond)
	}
	return runners
}

// sharingCalls returns how many calls were made to get or compare slots while d passed.
func (b *sharingBroker) sharingCalls(d time.Duration) int {
	calls := func() int { return b.count("open") + b.count("share") + b.count("sweep") }
	before := calls()
	time.Sleep(d)
	return calls() - before
}

func TestHostsShareAShortDrain(t *testing.T) {
	const messages = 1200 // 16 workers need less than shareInterval
	for name, setUp := range map[string]func(*testing.T, *sharingBroker) []*fakeRunner{
		"hosts start on a backlog": func(t *testing.T, b *sharingBroker) []*fakeRunner {
			b.send("q", "", messages)
			return b.startHosts(t, 4, 16)
		},
		"a burst reaches idle hosts": func(t *testing.T, b *sharingBroker) []*fakeRunner {
			runners := b.startHosts(t, 4, 16)
			time.Sleep(3 * time.Second)
			b.send("q", "", messages)
			return runners
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newSharingBroker("q")
				runners := setUp(t, b)
				time.Sleep(time.Second)
				if done := len(b.done("q")); done != messages {
					t.Fatalf("%d of %d messages are done", done, messages)
				}
				for i, r := range runners {
					if percent := 100 * r.runs.Load() / messages; percent < 15 || percent > 35 {
						t.Errorf("host %d handled %d %% of the messages", i, percent)
					}
				}
			})
		})
	}
}

func TestSteadyContentionCostsNoEarlyCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newSharingBroker("q")
		b.send("q", "", 2000)
		b.startHosts(t, 4, 1)
		time.Sleep(2 * time.Second)
		const span = 2 * time.Second
		want := int(3*span/limitPause + span/shareInterval) // three hosts wait and one holds
		if got := b.sharingCalls(span); got > want || got == 0 {
			t.Errorf("%d calls in %v, want 1 to %d", got, span, want)
		}
	})
}

func TestARejectedHostStopsAskingForAnEmptyQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newSharingBroker("q")
		b.startHosts(t, 4, 1)
		time.Sleep(time.Second)
		b.send("q", "", 1)
		const want = 4 + 3 // each host opens a reader, and each rejected one sweeps once
		if got := b.sharingCalls(3 * time.Second); got > want || len(b.done("q")) != 1 {
			t.Errorf("%d calls for one message, want at most %d; done: %v", got, want, b.done("q"))
		}
	})
}

func TestAHostWithManyBusyQueuesDoesNotShareEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var queues []string
		for i := range 2 * openingAtOnce {
			queues = append(queues, fmt.Sprint("q", i))
		}
		b := newSharingBroker(queues...)
		for _, queue := range queues {
			b.send(queue, "", 100)
		}
		b.startHosts(t, 1, 1)
		time.Sleep(shareInterval / 2)
		if shares, done := b.count("share"), len(b.done("q0")); shares > 0 || done == 0 {
			t.Errorf("%d early share checks; %d messages are done", shares, done)
		}
	})
}
