package postgres

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// In these tests one of the two stores loses or repeats something, or is replaced.

func TestNewWorkArrivesAfterAStandbyIsPromoted(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	primary := pgtest.Start(t)
	address := pgtest.NewProxy(t, primary)
	r := newRigOn(t, primary, func(o *Options, d pgtest.Database) { o.URL = d.Via(address.Addr()) })
	standby := primary.Standby(t)
	work := func(body string) {
		r.send("", body)
		r.receive(1).claim().commit().settle()
		r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('home', '" + body + "')")
		r.relayAll()
	}
	work("lost")
	standby.Promote(t)
	address.LeadTo(standby)
	r.db.pool.Reset()
	r.db.attemptPool.Reset()
	r.pg.OwnerURL = standby.URL("postgres", r.pg.Name)
	work("new")
	r.sweep()
	r.want("new", "lost new")
	r.wantBodies("home", "lost new")
}

func TestARecreatedQueueRepeatsNothing(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.apply("queues: [{name: work}, {name: mail}]\ntopics: [{name: feed, subscriptions: [{name: all}]}]")
	for _, path := range []string{"work", "feed/Subscriptions/all"} {
		r.queue = path
		must(r.b.Send(t.Context(), strings.Split(path, "/")[0], broker.Outgoing{Body: []byte(path[:1])}))
		r.receive(1).claim().commit().settle()
	}
	r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('mail', 'consumed'), ('feed', 'consumed')")
	r.relayAll()
	for _, name := range []string{"work", "mail", "feed/Subscriptions/all", "feed"} {
		r.check(r.b.DeleteQueue(t.Context(), name))
	}
	if report := r.report(); report.Error != "" || report.PendingReceipts != 0 {
		t.Errorf("a false alert: %+v", report)
	}
	r.apply("queues: [{name: work}, {name: mail}]\ntopics: [{name: feed, subscriptions: [{name: all}]}]")
	r.sweep()
	r.want("w f", "w f")
	r.wantBodies("mail", "")
	r.wantBodies("feed/Subscriptions/all", "")
}

// run runs the database's tasks until the returned function is called.
func (r *rig) run() (stop func()) {
	ctx, cancel := context.WithCancel(r.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.db.Run(ctx)
	}()
	stop = func() { cancel(); <-done }
	r.Cleanup(stop)
	return stop
}

func withOutbox(o *Options, _ pgtest.Database) { o.Outbox = true }

func TestASecondRedisGetsTheDatabaseOnlyWhenTheFirstIsGone(t *testing.T) {
	tier.Slow(t)
	production := newRig(t, withOutbox)
	production.check(production.db.Ping(t.Context()))
	stop := production.run()
	production.sql("INSERT INTO parley.outbox (queue, body) VALUES ('out', 'a')")
	production.wantBodies("out", "a")

	staging := newRedisFor(t, production.pg, withOutbox)
	if err := staging.db.Ping(t.Context()); !errors.Is(err, broker.ErrDatabaseSchema) || !strings.Contains(err.Error(), "another Redis") {
		t.Errorf("the second Redis: %v", err)
	}
	staging.send("", "x")
	staging.receive(1).claim().wantSkipped(model.VerdictPostpone).wantVerdict(model.VerdictPostpone, "another Redis").die()
	if report := staging.report(); !strings.Contains(report.Error, "another Redis") {
		t.Errorf("its report: %+v", report)
	}
	staging.wantBodies("out", "")

	stop()
	staging.check(staging.db.Ping(t.Context()))
	production.send("", "y")
	production.receive(1).claim().wantSkipped(model.VerdictPostpone).die()
}

func TestRunningHostsKeepTheDatabaseAfterAFlush(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, withOutbox)
	r.run()
	r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('out', 'a')")
	r.wantBodies("out", "a")
	r.check(r.redis.Client(t).FlushAll(t.Context()).Err())
	r.apply(definitions)
	newHost := must(Open(r.b, r.db.opt))
	defer newHost.Close()
	r.check(newHost.Ping(t.Context()))
	r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('out', 'b')")
	r.wantBodies("out", "a b")
}

// forgetAll sweeps until the database has deleted its receipts and Redis has forgotten that of d.
func (d *delivery) forgetAll() {
	s, receipt := newSweeper(d.db), d.receipt()
	redistest.Eventually(d, "Redis to forget the receipt", func() bool {
		must(s.sweep(d.Context()))
		return must(d.b.AppliedAt(d.Context(), "in", receipt.Source, []int64{receipt.Number}))[0].IsZero()
	})
}

func TestARestoreBeyondTheHorizonIsReported(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, func(o *Options, _ pgtest.Database) { o.Horizon = 300 * time.Millisecond })
	r.send("", "a")
	snapshot := r.redis.Written(t)
	d := r.receive(1).claim().commit()
	d.settle()
	receipt := d.receipt()
	redistest.Eventually(t, "the receipt to be applied", func() bool { // on a busy machine, a call can miss so short a horizon
		isApplied := !must(r.b.AppliedAt(t.Context(), "in", receipt.Source, []int64{receipt.Number}))[0].IsZero()
		r.sweep()
		return isApplied
	})
	applied := r.redis.Written(t)
	d.forgetAll()
	for _, since := range []int64{r.redis.Written(t), applied} {
		r.loseWrites(since)
		if report := r.report(); r.hasEvent("receipts_lost") || report.RewoundQueues != 0 {
			t.Fatalf("a false alert: %+v", report)
		}
	}
	r.loseWrites(snapshot)
	for range 2 {
		if report := r.report(); !r.hasEvent("receipts_lost") || report.RewoundQueues != 1 {
			t.Fatalf("the loss went unnoticed: %+v", report)
		}
	}
}

func TestTwoRowsWithOneIDAreTwoMessages(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.sql("INSERT INTO parley.outbox (id, queue, body) SELECT '6f1d0000-0000-4000-8000-000000000001', 'in', body FROM unnest('{a,b,b}'::text[]) body")
	r.relayAll()
	for range 3 {
		r.receive(1).claim().commit().settle()
	}
	r.want("a b b", "a b b")
}

func TestADeadLetterThatIsForwardedBackRunsAgain(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.apply("queues: [{name: in, forward_dead_letters_to: retry}, {name: retry, forward_to: in}]")
	r.send("", "a")
	unwanted := model.Effect{Kind: model.EffectDeadLetter, Reason: "Unwanted"}
	r.receive(1).claim().commit(unwanted).settle()
	r.receive(1).claim().commit(unwanted).die()
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle() // a redelivery, not a return
	r.receive(1).claim().commit().settle()
	r.sweep()
	r.want("a a a", "a a a")
}

func TestADeadLetterKeepsOnlyItsOwnKey(t *testing.T) {
	tier.Slow(t)
	r := newRig(t, func(o *Options, _ pgtest.Database) { o.InboxRetention = time.Millisecond })
	r.send("", "dead", "b", "c")
	dead := r.receive(1).claim().commit()
	dead.die()
	r.check(r.b.DeadLetterMessage(t.Context(), "in", dead.unit.Messages[0].SequenceNumber, "Manual", ""))
	r.receive(1).claim().commit().settle()
	r.receive(1).claim().commit().settle()
	cleaner := newCleaner(r.db)
	redistest.Eventually(t, "the other keys to be deleted", func() bool {
		r.check(cleaner.clean(t.Context(), "in"))
		return r.sql("SELECT count(*) FROM parley.inbox") == "1"
	})
	must(r.b.Resubmit(t.Context(), deadLetters, r.messages(deadLetters)[0].SequenceNumber))
	for range 3 {
		r.check(cleaner.clean(t.Context(), "in"))
	}
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
}

func TestADatabaseThatIsDefinedTwiceIsReportedTwice(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	second := must(Open(r.b, Options{Name: "reports", URL: r.pg.URL, Namespace: "shop"}))
	defer second.Close()
	for _, db := range []*Database{r.db, second} {
		r.check(newSweeper(db).sweepIfDue(t.Context(), false))
	}
	if reports := must(r.b.Databases(t.Context())); len(reports) != 2 {
		t.Errorf("got %+v", reports)
	}
}

func TestAFullRedisDrainsASessionAndLeavesRowsInTheOutbox(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("s", "a", "b")
	r.receive(1).claim().commit().die()
	r.check(r.redis.Client(t).ConfigSet(t.Context(), "maxmemory", "1").Err())
	r.sweep()
	r.receive(2).claim().commit().settle()
	r.want("a b", "a b")

	otherHost := must(Open(r.b, r.db.opt))
	defer otherHost.Close()
	for i, db := range []*Database{r.db, otherHost, r.db, otherHost} {
		r.sql("INSERT INTO parley.outbox (queue, body) VALUES ('home', '" + strconv.Itoa(i+1) + "')")
		_, _ = db.relay(t.Context(), "home")
	}
	report, rows := r.report(), r.sql("SELECT body FROM parley.outbox ORDER BY n")
	if rows != "3 4" || report.PendingReceipts != 2 || report.OutboxLag == 0 || report.Error == "" {
		t.Errorf("the outbox has %q, and the report is %+v", rows, report)
	}
	r.check(r.redis.Client(t).ConfigSet(t.Context(), "maxmemory", "0").Err())
	r.relayAll()
	r.sweep()
	r.wantBodies("home", "1 2 3 4")
}

func TestARestartedHostSweepsAtOnce(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	const leaders = "SELECT count(*) FROM parley.sweepers WHERE until > now()"
	stop := r.run()
	redistest.Eventually(t, "a report", func() bool { return len(must(r.b.Databases(t.Context()))) == 1 })
	if stop(); r.sql(leaders) != "0" {
		t.Error("a host that stopped still leads")
	}
	r.sql("UPDATE parley.sweepers SET holder = 'crashed', until = now() + interval '30 minutes'")
	r.send("", "a")
	r.receive(1).claim().commit().die()
	r.run()
	r.want("a", "a")
}
