package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/system/sleep"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func awaitedReplicas(t *testing.T, b *Broker) int {
	t.Helper()
	n, err := b.conn.Replicas().Awaited(t.Context(), b.conn.Keys().Prefix("work")+"meta")
	must(t, err)
	return n
}

func awaitReplicaCounted(t *testing.T, b *Broker) {
	t.Helper()
	redistest.Eventually(t, "the client awaits the replica", func() bool { return awaitedReplicas(t, b) == 1 })
}

func waitsSoFar(t *testing.T, s *redistest.Server) (calls int) {
	t.Helper()
	_, stats, _ := strings.Cut(s.Client(t).Info(t.Context(), "commandstats").Val(), "cmdstat_wait:")
	_, _ = fmt.Sscanf(stats, "calls=%d", &calls)
	return calls
}

func replicaLosses(t *testing.T, b *Broker) (losses []string) {
	t.Helper()
	events, err := b.conn.Redis().XRange(t.Context(), b.conn.Keys().Key("events"), "-", "+").Result()
	must(t, err)
	for _, e := range events {
		if e.Values["type"] == "replica_lost" {
			losses = append(losses, fmt.Sprint(e.Values["confirmed"], " of ", e.Values["wanted"]))
		}
	}
	return losses
}

// keepSending sends from several goroutines until stop is called, which returns the ids of the acknowledged sends and the errors of the others.
func keepSending(t *testing.T, b *Broker, prefix string) (stop func() ([]string, []error)) {
	ctx, cancel := context.WithCancel(t.Context())
	var mu sync.Mutex
	var acknowledged []string
	var failures []error
	var senders sync.WaitGroup
	for sender := range 4 {
		senders.Go(func() {
			for n := 0; n == 0 || ctx.Err() == nil; n++ {
				id := fmt.Sprint(prefix, "-", sender, "-", n)
				err := sendOne(t, b, id)
				mu.Lock()
				if err == nil {
					acknowledged = append(acknowledged, id)
				} else {
					failures = append(failures, err)
				}
				mu.Unlock()
				sleep.For(ctx, 10*time.Millisecond)
			}
		})
	}
	return func() ([]string, []error) {
		cancel()
		senders.Wait()
		return acknowledged, failures
	}
}

// wantStoredOnce reads the stream itself, because the test's point is what this very server has.
func wantStoredOnce(t *testing.T, b *Broker, s *redistest.Server, ids []string) {
	t.Helper()
	entries, err := s.Client(t).XRange(t.Context(), b.conn.Keys().Prefix("work")+"s:5", "-", "+").Result()
	must(t, err)
	stored := map[any]int{}
	for _, e := range entries {
		for _, value := range e.Values {
			stored[value]++
		}
	}
	wrong := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return stored[id] == 1 })
	if len(wrong) > 0 || len(ids) == 0 {
		t.Errorf("%d of %d acknowledged sends are not stored once: %v", len(wrong), len(ids), wrong[:min(len(wrong), 5)])
	}
}

// sendThrough sends before, during and after a failover to successor.
func sendThrough(t *testing.T, b *Broker, successor *redistest.Server, failOver func()) {
	t.Helper()
	defineQueues(t, b, 0, "work")
	must(t, sendOne(t, b, "first"))
	awaitReplicaCounted(t, b)
	stop := keepSending(t, b, "m")
	failOver()
	length := func() int64 { return successor.Client(t).XLen(t.Context(), b.conn.Keys().Prefix("work")+"s:5").Val() }
	before := length()
	redistest.Eventually(t, "sends reach the new master", func() bool { return length() > before+8 })
	acknowledged, failures := stop()
	t.Logf("%d sends were acknowledged, and %d failed", len(acknowledged), len(failures))
	wantStoredOnce(t, b, successor, acknowledged)
}

func TestAPlannedSentinelFailoverLosesNoSend(t *testing.T) {
	tier.Slow(t)
	n, _ := failovers(t)
	for range n {
		master := redistest.Start(t)
		replica := master.StartReplica(t)
		s := redistest.StartSentinel(t, master)
		sendThrough(t, realTime(t, s.URL()).b, replica, func() {
			s.Failover(t)
			s.Await(t, replica)
		})
		s.Kill(t)
	}
}

func TestAPlannedClusterFailoverLosesNoSend(t *testing.T) {
	tier.Slow(t)
	n, _ := failovers(t)
	for range n {
		c := redistest.StartCluster(t)
		b := realTime(t, clusterURL(c)).b
		replica := c.AddReplica(t, slices.Index(c.Addrs(), masterOf(t, b, "work")))
		sendThrough(t, b, replica, func() {
			admin := replica.Client(t)
			redistest.Eventually(t, "the replica takes over", func() bool {
				isMaster := strings.Contains(admin.Info(t.Context(), "replication").Val(), "role:master")
				if !isMaster {
					admin.ClusterFailover(t.Context())
					sleep.For(t.Context(), time.Second) // a new request would begin the failover again
				}
				return isMaster
			})
		})
	}
}

// A command that starts after the promotion finds the old master, which the Sentinel may still name, and which its other replica still follows.
func TestAClientThatConnectsDuringASentinelFailoverLosesNoSend(t *testing.T) {
	tier.Slow(t)
	master := redistest.Start(t)
	replica := master.StartReplica(t)
	master.StartReplica(t, redistest.Config("replica-priority 0"))
	s := redistest.StartSentinel(t, master)
	redistest.Eventually(t, "the Sentinel knows both replicas", func() bool {
		return strings.Count(fmt.Sprint(s.Client(t).Do(t.Context(), "SENTINEL", "REPLICAS", path.Base(s.URL())).Val()), "master-link-status:ok") == 2
	})
	fx := realTime(t, s.URL())
	defineQueues(t, fx.b, 0, "work")
	s.Failover(t)
	var acknowledged []string
	sentinel := s.Client(t)
	for n := 0; n < 3 || strings.Contains(fmt.Sprint(sentinel.Do(t.Context(), "SENTINEL", "MASTERS").Val()), "failover_in_progress"); n++ {
		b, err := Open(t.Context(), fx.opt)
		if err != nil {
			continue
		}
		if id := fmt.Sprint("m", n); sendOne(t, b, id) == nil {
			acknowledged = append(acknowledged, id)
		}
		_ = b.Close()
	}
	s.Await(t, replica)
	wantStoredOnce(t, fx.b, replica, acknowledged)
}

// The old master stays up and writable, as it does for a while in a planned failover.
func TestACallThatOnlyTheOldMasterHasIsRepeatedOnTheNewOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		call  func(*testing.T, *Broker) error
		check func(*testing.T, *Broker, *redistest.Server)
	}{
		"a send": {
			func(t *testing.T, b *Broker) error { return sendOne(t, b, "m") },
			func(t *testing.T, b *Broker, successor *redistest.Server) {
				wantStoredOnce(t, b, successor, []string{"m"})
			},
		},
		"a revocation": {
			func(t *testing.T, b *Broker) error { return b.tokens.RevokeAccessToken(t.Context(), "leaked") },
			func(t *testing.T, b *Broker, successor *redistest.Server) {
				if successor.Client(t).HExists(t.Context(), b.conn.Keys().Key("tokens"), "leaked").Val() {
					t.Error("the revoked token is back")
				}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			master := redistest.Start(t)
			replica := master.StartReplica(t)
			front := redistest.NewFront(t, master.Addr())
			b := realTime(t, front.URL()).b
			defineQueues(t, b, 0, "work")
			_, err := b.tokens.CreateAccessToken(t.Context(), model.AccessToken{Name: "leaked"}, 0)
			must(t, err)
			awaitReplicaCounted(t, b)
			must(t, replica.Client(t).Do(t.Context(), "REPLICAOF", "NO", "ONE").Err())
			before, result := waitsSoFar(t, master), make(chan error, 1)
			go func() { result <- c.call(t, b) }()
			redistest.Eventually(t, "the call returns or pauses", func() bool { return len(result) > 0 || waitsSoFar(t, master) > before+1 })
			front.Switch(replica.Addr())
			must(t, <-result)
			c.check(t, b, replica)
		})
	}
}

// A handler may have run it on the old master.
func TestASendThatOnlyTheOldMasterTookIsNotReportedAsRejected(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hasOldMasterRoom, isReplyLost bool
		want                          broker.ErrorKind
	}{
		"the old master takes it":        {true, false, broker.ErrorOutcomeUnknown},
		"the old master's reply is lost": {true, true, broker.ErrorOutcomeUnknown},
		"both reject it":                 {false, false, broker.ErrorQuota},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			master := redistest.Start(t)
			replica := master.StartReplica(t)
			front := redistest.NewFront(t, master.Addr())
			b := realTime(t, front.URL()).b
			small := broker.DefaultQueue("work", false)
			small.MaxSize, small.MaxMessageSize = 1500, 1500
			applyDefinitions(t, b, broker.Definitions{Queues: []broker.QueueSettings{small}})
			awaitReplicaCounted(t, b)
			send := func() error {
				_, err := b.Send(t.Context(), "work", broker.Outgoing{Body: make([]byte, 1000)})
				return err
			}
			must(t, send())
			must(t, replica.Client(t).Do(t.Context(), "REPLICAOF", "NO", "ONE").Err())
			if c.hasOldMasterRoom {
				_, err := b.Purge(t.Context(), "work")
				must(t, err)
			}
			before, result := waitsSoFar(t, master), make(chan error, 1)
			oldMaster := master.Client(t)
			go func() { result <- send() }()
			redistest.Eventually(t, "the send returns or pauses", func() bool {
				if c.isReplyLost { // it comes only after WAIT
					return oldMaster.XLen(t.Context(), b.conn.Keys().Prefix("work")+"s:5").Val() > 0
				}
				return len(result) > 0 || waitsSoFar(t, master) > before+1
			})
			front.Switch(replica.Addr())
			if err := <-result; broker.KindOf(err) != c.want {
				t.Errorf("got %v, want an error of kind %v", err, c.want)
			}
		})
	}
}

func TestADialogMessageThatOnlyTheOldMasterTookIsNotReportedAsRejected(t *testing.T) {
	t.Parallel()
	master := redistest.Start(t)
	replica := master.StartReplica(t)
	front := redistest.NewFront(t, master.Addr())
	fx := realTime(t, front.URL())
	service := broker.Service{Name: "//t/Work", Queue: "work", Contracts: []string{broker.ContractDefault}}
	applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("work", true)}, Services: []broker.Service{service}})
	awaitReplicaCounted(t, fx.b)
	e, err := fx.b.Begin(t.Context(), broker.Dialog{From: service.Name, To: service.Name})
	must(t, err)
	must(t, replica.Client(t).Do(t.Context(), "REPLICAOF", "NO", "ONE").Err())
	fx.opt.URL = replica.URL()
	must(t, fx.open(t).End(t.Context(), e.Handle, model.Ending{}, 0))
	before, result := waitsSoFar(t, master), make(chan error, 1)
	go func() {
		_, err := fx.b.SendOn(t.Context(), e.Handle, broker.Outgoing{Body: []byte("order")})
		result <- err
	}()
	redistest.Eventually(t, "the send returns or pauses", func() bool { return len(result) > 0 || waitsSoFar(t, master) > before+1 })
	front.Switch(replica.Addr())
	if err := <-result; !errors.Is(err, broker.ErrUnknownStored) {
		t.Errorf("got %v, want an unknown outcome", err)
	}
}

func TestAReplicaThatStallsPausesSendsOnceAndFailsNone(t *testing.T) {
	t.Parallel()
	master := redistest.Start(t)
	replica := master.StartReplica(t)
	b := realTime(t, master.URL()).b
	defineQueues(t, b, 0, "work")
	replica.Pause(t)
	stop := keepSending(t, b, "m")
	redistest.Eventually(t, "the pause ends", func() bool { return replicaLosses(t, b) != nil })
	acknowledged, failures := stop()
	must(t, errors.Join(failures...))
	wantStoredOnce(t, b, master, acknowledged)
	if losses := replicaLosses(t, b); !slices.Equal(losses, []string{"0 of 1"}) || awaitedReplicas(t, b) != 0 {
		t.Errorf("the events are %q, and %d replicas are awaited", losses, awaitedReplicas(t, b))
	}
	replica.Resume(t)
	awaitReplicaCounted(t, b)
}

func TestASendWaitsOnlyForReplicasThatExistAndAreWanted(t *testing.T) {
	t.Parallel()
	master := redistest.Start(t)
	fx := realTime(t, master.URL())
	defineQueues(t, fx.b, 0, "work")
	must(t, sendOne(t, fx.b, "alone"))
	if n := waitsSoFar(t, master); n != 0 {
		t.Errorf("%d calls of WAIT without a replica", n)
	}
	optedOut := broker.DefaultQueue("work", false)
	optedOut.SkipReplicas = true
	applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{optedOut}})
	replica := master.StartReplica(t)
	b := fx.open(t)
	replica.Pause(t)
	must(t, sendOne(t, b, "unconfirmed"))
	if losses := replicaLosses(t, b); losses != nil {
		t.Errorf("a send with durable: 0 has waited for the replica: %q", losses)
	}
}

func TestANewNamespaceNeedsMoreThanSnapshots(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Config("save 3600 1"))
	admin, b := s.Client(t), realTime(t, s.URL()).b
	apply := func(dryRun bool) error {
		_, err := b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("work", false)}}, dryRun)
		return err
	}
	for _, dryRun := range []bool{true, false} {
		if err := apply(dryRun); !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), "CONFIG SET appendonly yes") {
			t.Errorf("dry run %v: %v", dryRun, err)
		}
	}
	if n := admin.DBSize(t.Context()).Val(); n != 0 {
		t.Errorf("the rejected server has %d keys", n)
	}
	for _, remedy := range [][3]string{{"save", "", "3600 1"}, {"appendonly", "yes", "no"}} {
		must(t, admin.ConfigSet(t.Context(), remedy[0], remedy[1]).Err())
		must(t, apply(true))
		must(t, admin.ConfigSet(t.Context(), remedy[0], remedy[2]).Err())
	}
	replica := s.StartReplica(t)
	must(t, apply(false))
	replica.Kill(t)
	redistest.Eventually(t, "the server is reported", func() bool { return b.SnapshotsOnly(t.Context()) != nil })
	must(t, apply(false)) // a host can still restart
	must(t, admin.Set(t.Context(), b.conn.Keys().Key("version"), "1|4|0.10.0", 0).Err())
	if _, err := b.Migration().Plan(t.Context()); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("the migration: %v", err)
	}
	must(t, admin.FlushAll(t.Context()).Err())
	if err := b.Restore(t.Context()); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("a running host's restore: %v", err)
	}
	must(t, admin.ConfigSet(t.Context(), "appendonly", "yes").Err())
	must(t, b.Restore(t.Context()))
	must(t, sendOne(t, b, "m"))
}

func TestAWebhookToATopicWaitsForTheReplica(t *testing.T) {
	t.Parallel()
	master := redistest.Start(t)
	fx := realTime(t, master.URL())
	subscription := broker.DefaultSubscription("work", "s")
	subscription.MaxSize = subscription.MaxMessageSize
	applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultTopic("work"), subscription}})
	replica := master.StartReplica(t)
	b := fx.open(t)
	awaitReplicaCounted(t, b)
	for _, stream := range []string{b.conn.Keys().Prefix(subscription.Name), b.conn.Keys().Prefix("work")} { // the second one finds no room
		before := waitsSoFar(t, master)
		_, err := b.SendWith(t.Context(), "work", broker.SendOptions{IdempotencyKey: stream, StoreWhileOff: true}, broker.Outgoing{Body: make([]byte, subscription.MaxSize)})
		must(t, err)
		if waits, copies := waitsSoFar(t, master)-before, replica.Client(t).XLen(t.Context(), stream+"s:5").Val(); waits == 0 || copies != 1 {
			t.Errorf("after %d calls of WAIT, the replica has %d messages in %s", waits, copies, stream)
		}
	}
}
