package redisbroker

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// A move takes two calls: one stores the message at the queue work, and one deletes it at the queue home.
type move struct {
	name, stores, deletes string
	prepare               func(*testing.T, *Broker)
}

var moves = []move{
	{"dialog message", "arrive", "txdone", func(t *testing.T, b *Broker) { say(t, b, begin(t, b), "m0") }},
	{"plain message", "arrive", "txdone", func(t *testing.T, b *Broker) { sendLater(t, b, "m0") }},
	{"dead letter", "adopt", "settle", func(t *testing.T, b *Broker) {
		_, err := b.Send(t.Context(), "home", broker.Outgoing{MessageID: "m0", Body: []byte("m0")})
		must(t, err)
		got, err := b.Receive(t.Context(), "home", model.ReceiveOptions{Max: 1, Top: 1})
		must(t, err)
		_, err = b.Settle(t.Context(), "home", got[0].Token, model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Bad"})
		must(t, err)
	}},
}

func TestAMoveIsRepeatedAfterRedisLostItsArrival(t *testing.T) {
	for _, m := range moves {
		t.Run(m.name, func(t *testing.T) {
			server := redistest.Start(t, redistest.Persistent())
			_, fx := newHarness(t, server.URL(), nil)
			m.loseArrival(t, fx, server, func() {})
		})
	}
}

func TestAMoveWithinAClusterNodeIsRepeatedAfterItLostTheArrival(t *testing.T) {
	tier.Slow(t)
	cluster := redistest.StartCluster(t, redistest.Persistent())
	for _, m := range moves {
		t.Run(m.name, func(t *testing.T) {
			var fx *fixture
			for fx == nil || masterOf(t, fx.b, "work") != masterOf(t, fx.b, "home") {
				_, fx = newHarness(t, clusterURL(cluster), nil) // another namespace has other slots
			}
			node := cluster.Nodes[slices.Index(cluster.Addrs(), masterOf(t, fx.b, "work"))]
			m.loseArrival(t, fx, node, func() { cluster.AwaitUsable(t) })
		})
	}
}

// loseArrival has server lose the first call of the move just before it gets the second.
func (m move) loseArrival(t *testing.T, fx *fixture, server *redistest.Server, awaitUsable func()) {
	home, contracts := broker.DefaultQueue("home", true), []string{broker.ContractDefault}
	home.ForwardDeadTo = "work"
	applyDefinitions(t, fx.b, broker.Definitions{
		Queues:   []broker.QueueSettings{broker.DefaultQueue("work", true), home},
		Services: []broker.Service{{Name: "//t/Work", Queue: "work", Contracts: contracts}, {Name: "//t/Home", Queue: "home", Contracts: contracts}},
	})
	setStatus(t, fx.b, "work", broker.QueueOff)
	m.prepare(t, fx.b)
	setStatus(t, fx.b, "work", broker.QueueActive)

	var beforeArrival int64
	lost := false
	fx.b.conn.Redis().AddHook(&wire{client: fx.b, choose: func(script string) Fault {
		switch {
		case script == m.stores:
			beforeArrival = server.Written(t)
		case script == m.deletes && !lost:
			lost = true
			server.Lose(t, beforeArrival)
			awaitUsable()
		}
		return NoFault
	}})
	for range 3 {
		fx.clock.Add(10 * time.Minute.Milliseconds())
		if _, err := fx.b.Maintain(t.Context()); err != nil {
			t.Log(err) // a slow restart can time out the pass's other calls
		}
	}
	if !lost {
		t.Fatalf("%s was never called", m.deletes)
	}
	wantReady(t, fx.b, "after the loss", "work", "[m0]")
	info, err := fx.b.Queue(t.Context(), "home")
	must(t, err)
	if info.Counts.Transmission+info.Counts.DeadLetter != 0 {
		t.Errorf("the source still has the message: %+v", info.Counts)
	}
}

func TestARunThatWasReadBeforeALossDoesNotOvertakeTheLostOne(t *testing.T) {
	server := redistest.Start(t, redistest.Persistent())
	_, fx := newHarness(t, server.URL(), nil)
	applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("work", true), broker.DefaultQueue("home", true)}})
	setStatus(t, fx.b, "work", broker.QueueOff)
	sendLater(t, fx.b, "p0", "p1")
	setStatus(t, fx.b, "work", broker.QueueActive)
	fx.b.transmitter.Together = 1

	beforeBoth, secondRead, lost := server.Written(t), hookAfter(t, fx.b, "txhead"), false
	hookAfter(t, fx.b, "txdone").lose = func() {
		secondRead.lose = func() {
			server.Lose(t, beforeBoth)
			lost = true
		}
	}
	if fx.arrives(t); !lost {
		t.Fatal("Redis has lost nothing")
	}
	wantReady(t, fx.b, "after the loss", "work", "[p0 p1]")
}

// otherShard has txhead name another server, as behind a proxy that has several at one address.
type otherShard struct{ *behindRun }

func (h otherShard) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if call, isScript := cmd.(*redis.Cmd); isScript {
			if reply, _ := call.Slice(); len(reply) > 2 && reply[0] == "ENTRY" {
				reply[2] = "0|another shard"
				h.lose()
			}
		}
		return err
	}
}

func TestARunArrivesOnAnotherServerAtTheSameAddress(t *testing.T) {
	fx, reads := lossFixture(t), 0
	sendLater(t, fx.b, "p0", "p1")
	fx.b.conn.Redis().AddHook(otherShard{&behindRun{lose: func() { reads++ }}})
	if fx.arrives(t); reads != 2 {
		t.Errorf("the run was read %d times, want 2", reads)
	}
	wantReady(t, fx.b, "after the second read", "work", "[p0 p1]")
}
