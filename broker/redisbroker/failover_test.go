package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
	"parley/internal/system/sleep"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// failoversVariable asks for more failovers of each kind than a run of the suite makes (make failovers).
const failoversVariable = "PARLEY_FAILOVERS"

// failovers is how many of each kind a run makes, and the slowest handler in it.
func failovers(t *testing.T) (n int, slowest time.Duration) {
	t.Helper()
	v := os.Getenv(failoversVariable)
	if v == "" {
		return 1, 100 * time.Millisecond
	}
	n, err := strconv.Atoi(v)
	if err != nil || n < 1 {
		t.Fatalf("%s is %q: give a number of failovers", failoversVariable, v)
	}
	return n, 700 * time.Millisecond
}

// traffic is load of numbered messages whose handlers write down, in their group's state, what they committed: what the state says in the
// end is the history that survived.
type traffic struct {
	t       *testing.T
	b       *Broker
	slowest time.Duration
	quiet   chan struct{} // closed when nothing more is sent
	stop    chan struct{} // closed when readers and housekeeping end
	senders sync.WaitGroup
	wg      sync.WaitGroup

	mu     sync.Mutex          // guards the fields below
	sent   map[string][]string // group → ids whose send was confirmed, in order
	others map[string]bool     // ids of which the sender does not know
	runs   int
}

// stream is one sender's messages: a session's, or a dialog's.
type stream struct {
	name   string
	handle string // of a dialog, at the sender
	n      int
}

func startTraffic(t *testing.T, opt Options, slowest time.Duration) *traffic {
	t.Helper()
	if opt.Namespace == "" {
		opt.Namespace = redistest.Namespace(t)
	}
	b, err := Open(t.Context(), opt)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	contracts := []string{broker.ContractDefault}
	_, err = b.Apply(t.Context(), broker.Definitions{
		Queues:   []broker.QueueSettings{broker.DefaultQueue("q", false), broker.DefaultQueue("work", true), broker.DefaultQueue("home", true)},
		Services: []broker.Service{{Name: "//t/Work", Queue: "work", Contracts: contracts}, {Name: "//t/Home", Queue: "home", Contracts: contracts}},
	}, false)
	if err != nil {
		t.Fatal(err)
	}
	return &traffic{t: t, b: b, slowest: slowest, quiet: make(chan struct{}), stop: make(chan struct{}), sent: map[string][]string{}, others: map[string]bool{}}
}

// run starts senders, readers and housekeeping.
func (x *traffic) run() {
	ctx := x.t.Context()
	x.t.Cleanup(func() {
		x.senders.Wait()
		x.wg.Wait()
	})
	for i := range 3 {
		x.senders.Go(func() { x.sendSession(ctx, &stream{name: fmt.Sprint("s", i)}) })
		x.senders.Go(func() { x.sendDialog(ctx, &stream{name: fmt.Sprint("d", i)}) })
		x.wg.Go(func() { x.serve(ctx, "q") })
		x.wg.Go(func() { x.serve(ctx, "work") })
	}
	x.wg.Go(func() { x.serve(ctx, "home") }) // the Errors of dialogs whose other side Redis lost
	x.senders.Go(func() { x.sendPlain(ctx) })
	x.wg.Go(func() { x.serve(ctx, "q") }) // plain messages are handled twice
	x.wg.Go(func() {
		for !over(ctx, x.stop) {
			_, _ = x.b.Maintain(ctx) // a node is away for a while
			sleep.For(ctx, 50*time.Millisecond)
		}
	})
}

// over says whether one of the two was closed, or the test has failed: then nothing pauses any more, and who goes on takes all the time that other tests need.
func over(ctx context.Context, c chan struct{}) bool {
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return true
	default:
		return false
	}
}

func (x *traffic) sendSession(ctx context.Context, s *stream) {
	for ; !over(ctx, x.quiet); s.n++ {
		id := fmt.Sprintf("%s-%d.", s.name, s.n)
		_, err := x.b.Send(ctx, "q", broker.Outgoing{MessageID: id, SessionID: s.name, Body: []byte(id)})
		x.note("q s:"+s.name, id, err)
		sleep.For(ctx, x.slowest) // half of what the readers can do
	}
}

// sendPlain sends messages without a group. Each has no state to be written down in: its handler sends it on to a session of its own.
func (x *traffic) sendPlain(ctx context.Context) {
	for n := 0; !over(ctx, x.quiet); n++ {
		own := fmt.Sprintf("p-%d", n)
		_, err := x.b.Send(ctx, "q", broker.Outgoing{MessageID: own + ".", Body: []byte(own + ".")})
		x.note("q s:"+own, own+".", err)
		sleep.For(ctx, x.slowest)
	}
}

// did is the effect that writes down that a message was handled.
func did(u *model.Unit) model.Effect {
	m := &u.Messages[0]
	if u.Group == "" {
		return model.Effect{Kind: model.EffectSendTo, Queue: "q", Message: broker.Outgoing{SessionID: strings.TrimSuffix(string(m.Body), "."), Body: m.Body}}
	}
	return model.Effect{Kind: model.EffectPutState, Key: "did", Value: append(slices.Clone(u.State["did"]), m.Body...)}
}

// sendDialog sends on a dialog, and begins another when that is lost.
func (x *traffic) sendDialog(ctx context.Context, s *stream) {
	for gen := 0; !over(ctx, x.quiet); s.n++ {
		if s.handle == "" {
			e, err := x.b.Begin(ctx, broker.Dialog{From: "//t/Home", To: "//t/Work"})
			if err != nil {
				sleep.For(ctx, 20*time.Millisecond)
				continue
			}
			gen++
			s.handle = e.Handle
		}
		id := fmt.Sprintf("%s_%d-%d.", s.name, gen, s.n)
		_, err := x.b.SendOn(ctx, s.handle, broker.Outgoing{MessageID: id, Body: []byte(id)})
		x.note("work g:"+x.b.endpoints.FarHandle("//t/Work", s.handle), id, err)
		if errors.Is(err, broker.ErrUnknownConversation) || errors.Is(err, broker.ErrConversationEnded) {
			s.handle = ""
		}
		sleep.For(ctx, x.slowest)
	}
}

func (x *traffic) note(group, id string, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err != nil {
		x.others[id] = true
		return
	}
	x.sent[group] = append(x.sent[group], id)
}

// serve is one reader after the other; one that is refused or fails is closed, and another opened.
func (x *traffic) serve(ctx context.Context, queue string) {
	for !over(ctx, x.stop) {
		r, err := x.b.OpenReader(ctx, queue, model.ReaderOptions{Slots: 1, Limit: 100, Lease: 2 * time.Second})
		if err != nil || r == nil {
			sleep.For(ctx, 20*time.Millisecond)
			continue
		}
		x.turns(ctx, r)
		cctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		_ = r.Close(cctx)
		cancel()
	}
}

func (x *traffic) turns(ctx context.Context, r model.Reader) {
	req := oneSlot()
	for ctx.Err() == nil && (!over(ctx, x.stop) || len(req.Settle) > 0) {
		rep, err := r.Turn(ctx, req)
		if err != nil {
			return
		}
		req = oneSlot()
		if len(rep.Units) == 0 {
			sleep.For(ctx, 10*time.Millisecond)
			continue
		}
		u := rep.Units[0]
		if u.Messages[0].Kind != broker.KindApp {
			req.Settle = []model.Settlement{{Unit: u, Verdict: model.VerdictCommit}}
			continue
		}
		x.mu.Lock()
		x.runs++
		x.mu.Unlock()
		sleep.For(ctx, rand.N(x.slowest))
		req.Settle = []model.Settlement{{Unit: u, Verdict: model.VerdictCommit, Effects: []model.Effect{did(u)}}}
	}
}

// ran waits until n handlers have run.
func (x *traffic) ran(n int) {
	x.t.Helper()
	x.mu.Lock()
	want := x.runs + n
	x.mu.Unlock()
	redistest.Eventually(x.t, "handlers run", func() bool {
		x.mu.Lock()
		defer x.mu.Unlock()
		return x.runs >= want
	})
}

// settle waits until nothing is left to do.
func (x *traffic) settle() {
	x.t.Helper()
	defer x.tellWhatWaits()
	redistest.Eventually(x.t, "all that waits is handled", func() bool {
		for _, q := range []string{"q", "work", "home"} {
			info, err := x.b.Queue(x.t.Context(), q)
			if c := info.Counts; err != nil || c.Ready+c.Locked+c.Retrying+c.Transmission > 0 {
				return false
			}
		}
		return true
	})
}

// tellWhatWaits logs it when the test has failed.
func (x *traffic) tellWhatWaits() {
	if !x.t.Failed() {
		return
	}
	for _, q := range []string{"q", "work", "home"} {
		info, err := x.b.Queue(x.t.Context(), q)
		x.t.Logf("%s: %s, %+v, %v", q, info.Status, info.Counts, err)
		snap, err := x.b.Snapshot(x.t.Context(), q)
		x.t.Logf("%d readers, locks %v, ready %v, %v", len(snap.Readers), snap.Locks, snap.Ready, err)
		for _, m := range snap.Messages {
			x.t.Logf("#%d %s of %q is %s with %s", m.SequenceNumber, m.MessageID, m.LockName, m.Place, m.Holder)
		}
	}
	rep, err := x.b.Audit(x.t.Context())
	x.t.Logf("audit: %+v, %v", rep, err)
}

// check compares what was committed with what was sent, less what the old master had and the server that has its queue now never got.
func (x *traffic) check(old redistest.History, has func(queue string) redistest.History) (lost int) {
	x.t.Helper()
	ctx, given := x.t.Context(), x.givenAgain()
	for group, ids := range x.sent {
		queue, g, _ := strings.Cut(group, " ")
		now := has(queue)
		did, err := x.b.conn.Redis().HGet(ctx, x.b.conn.Keys().Prefix(queue)+"st:"+g, "did").Result()
		if err != nil && !server.IsNil(err) {
			x.t.Fatal(err)
		}
		got, last := map[string]int{}, -1
		for id := range strings.SplitSeq(strings.TrimSuffix(did, "."), ".") {
			got[id+"."]++
			_, number, _ := strings.Cut(id, "-")
			n, _ := strconv.Atoi(number)
			if id != "" && n <= last {
				x.t.Errorf("%s: %s came after number %d: %s", group, id, last, did)
			}
			last = n
		}
		for _, id := range ids {
			stored := now.Has(id)
			switch {
			case !stored && !old.Has(id):
				x.t.Errorf("%s: %s was acknowledged, and neither server has ever had it", group, id)
			case !stored:
				lost++
			case got[id] == 0 && given[id]: // the source lost a message that had arrived, and gave this one its number: told, and documented
			case got[id] != 1:
				x.t.Errorf("%s: Redis has kept %s, and it was committed %d times", group, id, got[id])
			}
		}
	}
	for _, q := range []string{"q", "work", "home"} {
		if info, err := x.b.Queue(ctx, q); err != nil || info.Status != broker.QueueActive || info.Counts.DeadLetter > 0 {
			x.t.Errorf("queue %s is %s, %+v, %v", q, info.Status, info.Counts, err)
		}
	}
	rep, err := x.b.Audit(ctx)
	if err != nil || !rep.Clean() {
		x.t.Errorf("audit: %+v, %v", rep, err)
	}
	return lost
}

// givenAgain are the ids of messages that had the number of another one, as the events tell.
func (x *traffic) givenAgain() map[string]bool {
	x.t.Helper()
	events, err := x.b.conn.Redis().XRange(x.t.Context(), x.b.conn.Keys().Prefix("work")+"events", "-", "+").Result()
	if err != nil {
		x.t.Fatal(err)
	}
	ids := map[string]bool{}
	for _, e := range events {
		if e.Values["type"] == "sequence_repeated" {
			ids[fmt.Sprint(e.Values["message_id"])] = true
		}
	}
	return ids
}

// failLagging makes one failover under load: the replica takes over without what its master did last, and the master is gone before it could
// follow it. moved tells clients where the new one is.
func failLagging(t *testing.T, x *traffic, master, replica *redistest.Server, cluster []*redistest.Server, moved func()) {
	t.Helper()
	failUnderLoad(t, x, master, replica, cluster, func() {
		replica.Succeed(t, 150*time.Millisecond+x.slowest/2, cluster != nil)
		master.Kill(t)
		moved()
	})
}

// failUnderLoad has the replica take the place of its master, by fail, while x is at work, and checks what came of it.
func failUnderLoad(t *testing.T, x *traffic, master, replica *redistest.Server, cluster []*redistest.Server, fail func()) {
	t.Helper()
	x.run()
	x.ran(20)
	fail()
	x.ran(20)
	x.finish()
	lost := x.check(master.History(t), func(queue string) redistest.History {
		for _, s := range cluster {
			if s != master && s.ListensAt(masterOf(t, x.b, queue)) {
				return s.History(t)
			}
		}
		return replica.History(t)
	})
	t.Logf("%d handlers ran, %d acknowledged messages were lost by Redis", x.runs, lost)
}

// finish ends the senders, waits until the readers have handled what is left, and stops these.
func (x *traffic) finish() {
	x.t.Helper()
	close(x.quiet)
	x.senders.Wait()
	x.settle()
	close(x.stop)
	x.wg.Wait()
}

// TestAFailoverToALaggingReplicaLosesOnlyWhatRedisLost: one master behind an address that moves to its replica.
func TestAFailoverToALaggingReplicaLosesOnlyWhatRedisLost(t *testing.T) {
	n, slowest := failovers(t)
	for range n {
		master := redistest.Start(t, redistest.Persistent())
		replica := master.StartReplica(t, redistest.Persistent())
		front := redistest.NewFront(t, master.Addr())
		x := startTraffic(t, Options{URL: front.URL()}, slowest)
		failLagging(t, x, master, replica, nil, func() { front.Switch(replica.Addr()) })
	}
}

// TestATakeoverOnAClusterLosesOnlyWhatRedisLost: the replica of one of three masters takes its slots without asking.
func TestATakeoverOnAClusterLosesOnlyWhatRedisLost(t *testing.T) {
	tier.Slow(t)
	n, slowest := failovers(t)
	for range n {
		c := redistest.StartCluster(t, redistest.Persistent())
		x := startTraffic(t, Options{URL: clusterURL(c)}, slowest)
		at := slices.Index(c.Addrs(), masterOf(t, x.b, "q"))
		replica := c.AddReplica(t, at, redistest.Persistent())
		failLagging(t, x, c.Nodes[at], replica, c.Nodes, func() {})
	}
}
