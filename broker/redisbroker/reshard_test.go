package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// holdOne sends a message to q and has a new reader lock it.
func holdOne(t *testing.T, b *Broker, lease time.Duration) (model.Reader, *model.Unit) {
	t.Helper()
	_, err := b.Send(t.Context(), "q", withID("m"))
	must(t, err)
	r, err := b.OpenReader(t.Context(), "q", model.ReaderOptions{Slots: 1, Lease: lease})
	must(t, err)
	rep, err := r.Turn(t.Context(), oneSlot())
	if err != nil || len(rep.Units) != 1 {
		t.Fatalf("received %d units, %v", len(rep.Units), err)
	}
	return r, rep.Units[0]
}

// commitToOut commits a unit together with a send to the queue out.
func commitToOut(ctx context.Context, r model.Reader, u *model.Unit) error {
	send := model.Effect{Kind: model.EffectSendTo, Queue: "out", Message: withID("result")}
	_, err := r.Turn(ctx, model.TurnRequest{Settle: []model.Settlement{{Unit: u, Effects: []model.Effect{send}}}})
	return err
}

func wantResult(t *testing.T, b *Broker) {
	t.Helper()
	_, err := b.transmitAll(t.Context(), b.conn.Keys().Prefix("q"), &model.MaintenanceReport{})
	must(t, err)
	wantReady(t, b, "the handler's send", "out", "[result]")
	clean(t, b)
}

// acrossMigration starts call during m, and finishes m once Redis has turned the call away more often than ordinary retries allow.
func acrossMigration(t *testing.T, m *redistest.Migration, call func() error) {
	t.Helper()
	source := m.From.Client(t)
	must(t, source.ConfigResetStat(t.Context()).Err())
	done := make(chan error, 1)
	go func() { done <- call() }()
	redistest.Eventually(t, "the call is retried", func() bool {
		stats, rejected := source.InfoMap(t.Context(), "errorstats"), 0
		for _, code := range []string{"TRYAGAIN", "ASK"} {
			var n int
			_, _ = fmt.Sscanf(stats.Item("Errorstats", "errorstat_"+code), "count=%d", &n)
			rejected += n
		}
		return rejected > 3 || len(done) > 0
	})
	m.Finish(t)
	must(t, <-done)
}

func TestSlotMigration(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := redistest.StartCluster(t)
	for name, test := range map[string]func(*testing.T, *redistest.Cluster, *Broker){
		"commit": migratedCommit, "send": migratedSend, "definitions": migratedDefinitions, "scan": migratedScan,
		"longer than the lease": migratedPastLease, "other queues": migratedNeighbour,
	} {
		t.Run(name, func(t *testing.T) {
			b := realTime(t, clusterURL(c)).b
			defineQueues(t, b, 0, "q", "out")
			test(t, c, b)
		})
	}
}

func metaKey(b *Broker, queue string) string { return b.conn.Keys().Prefix(queue) + "meta" }

func migratedCommit(t *testing.T, c *redistest.Cluster, b *Broker) {
	r, u := holdOne(t, b, time.Minute)
	acrossMigration(t, c.Migrate(t, metaKey(b, "q")), func() error { return commitToOut(t.Context(), r, u) })
	wantResult(t, b)
}

func migratedSend(t *testing.T, c *redistest.Cluster, b *Broker) {
	for _, moved := range []int{0, 2, 100} {
		m := c.Migrate(t, metaKey(b, "q"))
		m.MoveKeys(t, moved)
		acrossMigration(t, m, func() error {
			_, err := b.Send(t.Context(), "q", withID(fmt.Sprint("m", moved)))
			return err
		})
	}
	wantReady(t, b, "each once", "q", "[m0 m2 m100]")
	clean(t, b)
}

func migratedDefinitions(t *testing.T, c *redistest.Cluster, b *Broker) {
	for queue, key := range map[string]string{"a": metaKey(b, "a"), "b": b.conn.Keys().Key("version")} {
		m := c.Migrate(t, key)
		m.MoveKeys(t, 2)
		acrossMigration(t, m, func() error {
			_, err := b.Apply(t.Context(), queuesNamed(queue), false)
			return err
		})
		_, err := b.Send(t.Context(), queue, withID("m"))
		must(t, err)
	}
	clean(t, b)
}

// Deleting a queue scans for its keys and unlinks many in one command.
func migratedScan(t *testing.T, c *redistest.Cluster, b *Broker) {
	m := c.Migrate(t, metaKey(b, "q"))
	m.MoveKeys(t, 1)
	acrossMigration(t, m, func() error {
		return b.conn.EachKey(t.Context(), b.conn.Keys().Prefix("q"), func(keys []string) error {
			return b.conn.Redis().Unlink(t.Context(), append(keys, metaKey(b, "q"))...).Err()
		})
	})
	if left := redistest.Dump(t, c.Client(t), b.conn.Keys().Prefix("q")+"*"); left != "" {
		t.Errorf("keys are left:\n%s", left)
	}
}

// The migration is cancelled, so a change of server cannot be what excuses the lease.
func migratedPastLease(t *testing.T, c *redistest.Cluster, b *Broker) {
	r, u := holdOne(t, b, shortLease)
	m := c.Migrate(t, metaKey(b, "q"))
	err := commitToOut(t.Context(), r, u)
	m.Cancel(t)
	if !errors.Is(err, broker.ErrUnreachable) || !strings.Contains(err.Error(), "redis-cli --cluster fix") {
		t.Fatalf("got %v, want an error that names the migration", err)
	}
	wantNotCharged(t, b)
}

func migratedNeighbour(t *testing.T, c *redistest.Cluster, b *Broker) {
	neighbour := "z"
	for masterOf(t, b, neighbour) != masterOf(t, b, "out") {
		neighbour += "z"
	}
	defineQueues(t, b, 0, neighbour)
	_, err := b.Send(t.Context(), neighbour, broker.Outgoing{Delay: time.Millisecond})
	must(t, err)
	defer c.Migrate(t, metaKey(b, "out")).Finish(t)
	maintainUntil(t, b, "the delayed message of another queue on that node", promoted(t, b, neighbour))
}

// Between the two SETSLOT NODE commands the source still answers ASK. Its replicas say nothing about a write on the target.
func TestADurableSendIsNotConfirmedByTheSourceOfAMigration(t *testing.T) {
	t.Parallel()
	c := redistest.StartCluster(t)
	b := realTime(t, clusterURL(c)).b
	defineQueues(t, b, 1, "work")
	_, source := c.Owner(t, metaKey(b, "work"))
	c.AddReplica(t, source)
	redistest.Eventually(t, "a confirmed send", func() bool { return sendOne(t, b, "m0") == nil })
	m := c.Migrate(t, metaKey(b, "work"))
	m.MoveKeys(t, 100)
	acrossMigration(t, m, func() error {
		wantUnknown(t, sendOne(t, b, "m1"), "m1") // the target has no replica
		return nil
	})
}

func TestASendCrossesShardsBehindAProxy(t *testing.T) {
	b, err := Open(t.Context(), Options{URL: redistest.StartSharded(t, "{default/out}") + "?sharded=true"})
	must(t, err)
	t.Cleanup(func() { _ = b.Close() })
	defineQueues(t, b, 0, "q", "out")
	r, u := holdOne(t, b, time.Minute)
	must(t, commitToOut(t.Context(), r, u))
	wantResult(t, b)
}
