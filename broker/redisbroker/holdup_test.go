package redisbroker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/maintain"
	"parley/broker/redisbroker/internal/promote"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// calls sees each call of one script, by the key prefix, before it is made. A test may hold it there.
type calls struct {
	sha string
	see func(prefix string, args []any)
}

func (c calls) look(cmds ...redis.Cmder) {
	for _, cmd := range cmds {
		if a := cmd.Args(); isScript(cmd) && a[1] == c.sha {
			c.see(strings.TrimSuffix(a[3].(string), "meta"), a[4:])
		}
	}
}

// DialHook is none.
func (c calls) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessHook implements redis.Hook.
func (c calls) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		c.look(cmd)
		return next(ctx, cmd)
	}
}

// ProcessPipelineHook implements redis.Hook.
func (c calls) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		c.look(cmds...)
		return next(ctx, cmds)
	}
}

// realTime opens a client that goes by the server's clock, so that a pass of its housekeeping ends though a chore does not.
func realTime(t *testing.T, url string) *fixture {
	t.Helper()
	fx := &fixture{opt: Options{URL: url, Namespace: redistest.Namespace(t)}}
	fx.b = fx.open(t)
	return fx
}

func defineQueues(t *testing.T, b *Broker, durable int, queues ...string) {
	t.Helper()
	var defs broker.Definitions
	for _, q := range queues {
		s := broker.DefaultQueue(q, false)
		s.Durable = durable
		defs.Queues = append(defs.Queues, s)
	}
	applyDefinitions(t, b, defs)
}

// maintainUntil makes passes of housekeeping until something holds.
func maintainUntil(t *testing.T, b *Broker, what string, holds func() bool) {
	t.Helper()
	redistest.Eventually(t, what, func() bool {
		if _, err := b.Maintain(t.Context()); err != nil {
			t.Fatal(err)
		}
		return holds()
	})
}

func countsOf(t *testing.T, b *Broker, queue string) broker.Counts {
	t.Helper()
	i, err := b.Queue(t.Context(), queue)
	if err != nil {
		t.Fatal(err)
	}
	return i.Counts
}

// onEachURL runs f on the real and on the embedded server.
func onEachURL(t *testing.T, f func(t *testing.T, url string)) {
	t.Parallel()
	for name, url := range map[string]string{"real": redistest.Shared(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(name, func(t *testing.T) {
			tier.NoRaceIfEmbedded(t)
			t.Parallel()
			f(t, url)
		})
	}
}

// TestASlowTransmissionHoldsUpNoOther: more transmissions than a pool has places wait for replicas that do not answer, or for a node of a
// Cluster; one that waits for neither arrives.
func TestASlowTransmissionHoldsUpNoOther(t *testing.T) {
	tier.Slow(t)
	onEachURL(t, func(t *testing.T, url string) {
		slow := make([]string, maintain.ChoresAtOnce+2)
		for i := range slow {
			slow[i] = fmt.Sprintf("slow%d", i)
		}
		fx := realTime(t, url)
		defineQueues(t, fx.b, 1, slow...)
		defineQueues(t, fx.b, 0, "home", "quick")
		passSlow(t, fx.b, slow, "quick")
	})
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		fx := realTime(t, clusterURL(redistest.StartCluster(t)))
		var slow []string
		quick, node := "", fx.b.conn.HomeOf(t.Context(), fx.b.conn.Keys().Prefix("away"))
		for i := 0; len(slow) < maintain.ChoresAtOnce+2 || quick == ""; i++ {
			if q := fmt.Sprintf("q%d", i); fx.b.conn.HomeOf(t.Context(), fx.b.conn.Keys().Prefix(q)) == node {
				slow = append(slow, q)
			} else {
				quick = q
			}
		}
		defineQueues(t, fx.b, 0, append(slow, "home", quick)...)
		passSlow(t, fx.b, slow, quick)
	})
}

// passSlow has home send to each of those queues, holds what arrives at the slow ones, and wants the quick one to get its message.
func passSlow(t *testing.T, b *Broker, slow []string, quick string) {
	t.Helper()
	var held sync.Map
	release := make(chan struct{})
	t.Cleanup(func() { close(release) })
	for _, q := range append(slow, quick) {
		setStatus(t, b, q, broker.QueueOff)
		sendFrom(t, b, "home", q)
	}
	for _, q := range slow {
		setStatus(t, b, q, broker.QueueActive)
	}
	b.conn.Redis().AddHook(calls{b.conn.DigestOf("arrive"), func(prefix string, _ []any) {
		if q := b.conn.Keys().QueueOf(prefix); slices.Contains(slow, q) {
			held.Store(q, true)
			<-release
		}
	}})
	maintainUntil(t, b, "as many transmissions to wait as may", func() bool {
		n := 0
		held.Range(func(any, any) bool { n++; return true })
		return n >= maintain.ChoresAtOnce
	})
	setStatus(t, b, quick, broker.QueueActive)
	maintainUntil(t, b, "the transmission to another queue", func() bool { return countsOf(t, b, quick).Ready == 1 })
}

// sendFrom has a unit of one queue send a plain message to another.
func sendFrom(t *testing.T, b *Broker, from, to string) {
	t.Helper()
	if _, err := b.Send(t.Context(), from, broker.Outgoing{}); err != nil {
		t.Fatal(err)
	}
	got, err := b.Receive(t.Context(), from, model.ReceiveOptions{Max: 1, Top: 1})
	if err != nil || len(got) != 1 {
		t.Fatalf("received %v, %v", got, err)
	}
	send := model.Effect{Kind: model.EffectSendTo, Queue: to}
	if _, err := b.Settle(t.Context(), from, got[0].Token, model.Settlement{Unit: got[0].Unit, Effects: []model.Effect{send}}); err != nil {
		t.Fatal(err)
	}
}

// TestMuchThatIsDueHoldsUpNoOther: of a queue with thousands of messages that are due at once each call promotes a bounded part, and the
// others have their turn in between.
func TestMuchThatIsDueHoldsUpNoOther(t *testing.T) {
	onEachURL(t, func(t *testing.T, url string) {
		h, fx := newHarness(t, url, nil)
		defineQueues(t, fx.b, 0, "much", "one")
		const much = 3 * promote.DueAtOnce
		if _, err := fx.b.Send(t.Context(), "much", slices.Repeat([]broker.Outgoing{{Delay: time.Second}}, much)...); err != nil {
			t.Fatal(err)
		}
		if _, err := fx.b.Send(t.Context(), "one", broker.Outgoing{Delay: time.Second}); err != nil {
			t.Fatal(err)
		}
		// A pass serves each queue as soon as it learns of it, so it must know of both before they are due.
		if _, err := fx.b.Maintain(t.Context()); err != nil {
			t.Fatal(err)
		}
		h.Advance(2 * time.Second)
		var order []string
		fx.b.conn.Redis().AddHook(calls{fx.b.conn.DigestOf("due"), func(prefix string, args []any) {
			order = append(order, fx.b.conn.Keys().QueueOf(prefix))
			if most := args[2].(int); most > promote.DueAtOnce {
				t.Errorf("a call may promote %d messages, want at most %d", most, promote.DueAtOnce)
			}
		}})
		rep, err := fx.b.Maintain(t.Context())
		if err != nil || rep.Promoted != much+1 {
			t.Fatalf("%d messages were promoted, %v; want %d", rep.Promoted, err, much+1)
		}
		first := slices.Index(order, "much")
		if again := first + 1 + slices.Index(order[first+1:], "much"); again == first || slices.Index(order, "one") > again {
			t.Errorf("the calls were for %v; want one between two of much", order)
		}
	})
}

// TestTheHintOfASubQueueIsHeard: a lock among dead letters ends on time, though no look at every queue comes.
func TestTheHintOfASubQueueIsHeard(t *testing.T) {
	onEachURL(t, func(t *testing.T, url string) {
		fx := realTime(t, url)
		defineQueues(t, fx.b, 0, "q")
		fx.hinted(t, true)
		maintainUntil(t, fx.b, "the look behind a new subscription", func() bool { return true })
		if _, err := fx.b.Send(t.Context(), "q", broker.Outgoing{}); err != nil {
			t.Fatal(err)
		}
		got, err := fx.b.Receive(t.Context(), "q", model.ReceiveOptions{Max: 1, Top: 1})
		if err != nil || len(got) != 1 {
			t.Fatalf("received %v, %v", got, err)
		}
		if _, err := fx.b.Settle(t.Context(), "q", got[0].Token, model.Settlement{Unit: got[0].Unit, Verdict: model.VerdictDeadLetter}); err != nil {
			t.Fatal(err)
		}
		got, err = fx.b.Receive(t.Context(), "q/$DeadLetterQueue", model.ReceiveOptions{Max: 1, Top: 1, Lock: time.Second})
		if err != nil || len(got) != 1 {
			t.Fatalf("received %v, %v", got, err)
		}
		maintainUntil(t, fx.b, "the lock to end", func() bool {
			n, err := fx.b.conn.Redis().ZCard(t.Context(), fx.b.conn.Keys().Prefix("q")+"d:rd").Result()
			return err == nil && n == 0
		})
	})
}

// TestADeadNodeHoldsUpNoOther stops a node of a Cluster: what is due on the others arrives; when it is gone clients connect.
func TestADeadNodeHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	c := redistest.StartCluster(t, redistest.Config("cluster-require-full-coverage no"))
	fx := realTime(t, clusterURL(c))
	dead := c.Nodes[0]
	if fx.b.conn.HomeOf(t.Context(), fx.b.conn.Keys().Key("")) == dead.Addr() { // the directory is there: without it no client connects
		dead = c.Nodes[1]
	}
	var alive []string
	gone := 0
	for i := 0; len(alive) < 4 || gone < 4; i++ {
		q := fmt.Sprintf("q%d", i)
		if fx.b.conn.HomeOf(t.Context(), fx.b.conn.Keys().Prefix(q)) == dead.Addr() {
			gone++
		} else {
			alive = append(alive, q)
		}
		defineQueues(t, fx.b, 0, q)
		if _, err := fx.b.Send(t.Context(), q, broker.Outgoing{Delay: time.Second}); err != nil {
			t.Fatal(err)
		}
	}
	dead.Pause(t)
	maintainUntil(t, fx.b, "the delayed messages of the other nodes", func() bool {
		for _, q := range alive {
			if countsOf(t, fx.b, q).Ready != 1 {
				return false
			}
		}
		return true
	})
	dead.Kill(t)
	fx.open(t)
}
