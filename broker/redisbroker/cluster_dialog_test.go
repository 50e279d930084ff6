package redisbroker

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/transmit"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// clusterFixture opens a client of a new namespace on a Cluster, with queues work and home, which lie on different masters, and
// their services.
func clusterFixture(t testing.TB, c *redistest.Cluster) *fixture {
	t.Helper()
	for n := range 100 {
		h, fx := newHarness(t, clusterURL(c), nil)
		fx.advance = h.Advance
		if masterOf(t, fx.b, "work") == masterOf(t, fx.b, "home") && n < 99 {
			continue // another namespace has other slots
		}
		contracts := []string{broker.ContractDefault}
		applyDefinitions(t, fx.b, broker.Definitions{
			Queues:   []broker.QueueSettings{broker.DefaultQueue("work", true), broker.DefaultQueue("home", true)},
			Services: []broker.Service{{Name: "//t/Work", Queue: "work", Contracts: contracts}, {Name: "//t/Home", Queue: "home", Contracts: contracts}},
		})
		return fx
	}
	return nil
}

// masterOf is the address of the node that holds a queue.
func masterOf(t testing.TB, b *Broker, queue string) string {
	t.Helper()
	c, err := b.conn.Redis().(*redis.ClusterClient).MasterForKey(t.Context(), b.conn.Keys().Prefix(queue)+"meta")
	if err != nil {
		t.Fatal(err)
	}
	return c.Options().Addr
}

func TestClusterTransmitterDiesBeforeOrAfterItsWrite(t *testing.T) {
	fx := clusterFixture(t, redistest.StartCluster(t))
	other := fx.open(t)
	c := begin(t, fx.b)
	want := []string{}
	for i := range 6 {
		id := fmt.Sprint("m", i)
		say(t, fx.b, c, id)
		want = append(want, id)
		wantReady(t, fx.b, "nothing is written straight into another slot", "work", fmt.Sprint(want[:i]))
		head := headOfHome(t, fx.b)
		if i%2 == 0 { // it writes, and dies before it can say so
			n, a, err := fx.b.transmitter.Arrive(t.Context(), fx.b.conn.Keys().Prefix("home")+"//t/Work", "work", []transmit.Transmission{*head})
			if err != nil || n != 1 {
				t.Fatalf("arrive: %v, %v", a, err)
			}
		}
		transmitHome(t, other) // the dead one's lease still runs
		fx.advance(5 * time.Second)
		transmitHome(t, other)
		transmitHome(t, other)
		wantReady(t, fx.b, "once and in order", "work", fmt.Sprint(want))
	}
	for _, q := range []string{"home", "work"} {
		if d, err := fx.b.Audit(t.Context(), q); err != nil || !d.Clean() {
			t.Errorf("audit of %s: %v, %v", q, d, err)
		}
	}
}

// cutter makes connections that lose one reply when told to.
type cutter struct {
	mu   sync.Mutex // guards armed and cut
	word string     // the request whose reply is lost
	cut  int        // how many replies were lost
}

type cutConn struct {
	net.Conn
	c    *cutter
	lose bool
}

func (c *cutter) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &cutConn{Conn: conn, c: c}, nil
}

func (c *cutConn) Write(p []byte) (int, error) {
	c.c.mu.Lock()
	if c.c.word != "" && strings.Contains(string(p), c.c.word) {
		c.c.word, c.lose = "", true
		c.c.cut++
	}
	c.c.mu.Unlock()
	return c.Conn.Write(p)
}

// Read loses what it reads, so that the request has happened by then.
func (c *cutConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.lose && n > 0 {
		_ = c.Close()
		return 0, net.ErrClosed
	}
	return n, err
}

// A Cluster's client repeats what a broken connection leaves unknown, whatever its options say. A turn that is repeated would settle
// twice.
func TestClusterRepeatsNoCallByItself(t *testing.T) {
	c := redistest.StartCluster(t)
	fx := clusterFixture(t, c)
	cut := &cutter{}
	rdb := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs(), Dialer: cut.dial, MaxRetries: -1, ContextTimeoutEnabled: true})
	b, err := start(t.Context(), fx.opt, rdb, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	for i := range 3 {
		if _, err := b.Send(t.Context(), "work", broker.Outgoing{Body: []byte(fmt.Sprint("m", i))}); err != nil {
			t.Fatal(err)
		}
	}
	r, err := b.OpenReader(t.Context(), "work", model.ReaderOptions{Slots: 1, Limit: 10})
	if err != nil {
		t.Fatal(err)
	}
	rep, err := r.Turn(t.Context(), model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})
	if err != nil || len(rep.Units) != 1 {
		t.Fatalf("turn: %+v, %v", rep, err)
	}
	cut.mu.Lock()
	cut.word = b.conn.DigestOf("plain")
	cut.mu.Unlock()
	rep, err = r.Turn(t.Context(), model.TurnRequest{Settle: []model.Settlement{{Unit: rep.Units[0], Verdict: model.VerdictCommit}}, Top: 1})
	if err != nil || len(rep.Results) != 1 || rep.Results[0].Consequence != model.Committed {
		t.Fatalf("turn over a broken connection: %+v, %v", rep, err)
	}
	if cut.cut != 1 {
		t.Fatalf("%d replies were lost, want 1", cut.cut)
	}
	wantReady(t, fx.b, "the rest", "work", "[m1 m2]")
	info, err := b.Queue(t.Context(), "work")
	if err != nil || info.Counts.Ready != 2 || info.Counts.Locked != 0 {
		t.Fatalf("counts %+v, %v", info.Counts, err)
	}
}

func TestClusterAdministration(t *testing.T) {
	c := redistest.StartCluster(t)
	fx := clusterFixture(t, c)
	ctx := t.Context()
	var queues []string
	d := broker.Definitions{}
	for i := range 12 {
		queues = append(queues, fmt.Sprint("q", i))
		d.Queues = append(d.Queues, broker.DefaultQueue(queues[i], false))
	}
	applyDefinitions(t, fx.b, d)
	for _, q := range queues[:6] {
		if _, err := fx.b.Send(ctx, q, broker.Outgoing{Body: []byte("m")}); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Nodes[1].Client(t).ScriptFlush(ctx).Err(); err != nil { // one node has lost its scripts
		t.Fatal(err)
	}
	work, err := fx.b.Sweep(ctx, queues)
	slices.Sort(work)
	if err != nil || !slices.Equal(work, queues[:6]) {
		t.Fatalf("sweep: %v, %v", work, err)
	}
	for _, q := range queues[:3] {
		if n, err := fx.b.Purge(ctx, q); err != nil || n != 1 {
			t.Fatalf("purge %s: %d, %v", q, n, err)
		}
	}
	for _, q := range queues {
		if err := fx.b.DeleteQueue(ctx, q); err != nil {
			t.Fatalf("delete %s: %v", q, err)
		}
		n := 0
		if err := fx.b.conn.EachKey(ctx, fx.b.conn.Keys().Prefix(q), func(keys []string) error { n += len(keys); return nil }); err != nil || n > 0 {
			t.Fatalf("%d keys of %s are left, %v", n, q, err)
		}
	}
	fx.do(t, "DEL", fx.b.conn.Keys().Prefix("work")+"meta", fx.b.conn.Keys().Prefix("work")+"s:5") // a master came back empty
	for range 2 {
		if _, err := fx.b.Maintain(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := fx.b.Send(ctx, "work", broker.Outgoing{Body: []byte("again")}); err != nil {
		t.Fatalf("send to a queue that a master lost: %v", err)
	}
	wantReady(t, fx.b, "made anew", "work", "[again]")
}
