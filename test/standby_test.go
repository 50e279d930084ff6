package test

import (
	"strings"
	"testing"
	"time"

	"parley"
	"parley/api"
	"parley/internal/hidden/inclient"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestAFailoverToALaggingStandbyLosesNoArchive(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	primary := pgtest.Start(t)
	d := newArchiveDesk(t, primary, inDatabase)
	copyAll := func() {
		for must(d.broker.DialogArchive().MovePage(d.ctx, d.archive, new(must(d.broker.QueueSettings(d.ctx, "desk"))), "test", time.Hour)) {
		}
	}
	d.end(d.converse("replicated"))
	copyAll()
	standby := primary.Standby(t)
	d.end(d.converse())
	d.end(d.converse("lost", "too"))
	copyAll()
	d.equal("rows in the primary", d.movedMessages(), 3)

	standby.Promote(t)
	d.pg.OwnerURL = strings.Replace(d.pg.OwnerURL, primary.Addr(), standby.Addr(), 1)
	db := must(postgres.Open(d.broker, postgres.Options{Name: "shop", URL: d.pg.Via(standby.Addr()), Namespace: d.client.Namespace()}))
	defer db.Close()
	d.archive = db.DialogArchive()
	for _, lost := range []string{"conversations", "only messages"} {
		must(d.movePage(d.archive))
		d.equal("rows in Redis after losing "+lost, d.server.Client(t).XLen(d.ctx, d.key("archive")).Val(), 3)
		copyAll()
		if lost == "conversations" {
			pgtest.Exec(t, d.pg.OwnerURL, "DELETE FROM parley.archived_messages WHERE body = 'too'")
		}
	}
	must(d.movePage(d.archive))
	d.awaitMove()
	d.equal("rows in the standby", d.movedMessages(), 3)
	d.equal("its conversations", pgtest.Exec(t, d.pg.OwnerURL, "SELECT count(*) FROM parley.archived_conversations"), 3)
}

func TestTheJobHistoryIsCopiedAgainAfterAFailover(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	primary := pgtest.Start(t)
	d, proxy := newHistoryDesk(t, primary, withHistory), pgtest.NewProxy(t, primary)
	d.pg.URL = d.pg.Via(proxy.Addr())
	d.configure(withHistory)
	standby := primary.Standby(t)
	d.start(api.Outgoing{MessageID: "lost"})
	d.complete()
	d.serve()
	redis := d.server.Client(t)
	redistest.Eventually(t, "the first copy", func() bool {
		return redis.HGet(d.ctx, "{"+d.client.Namespace()+"/in}:meta", "jobcopied").Val() == "1"
	})

	standby.Promote(t)
	proxy.LeadTo(standby)
	proxy.Disconnect()
	d.pg.OwnerURL = strings.Replace(d.pg.OwnerURL, primary.Addr(), standby.Addr(), 1)
	redistest.Eventually(t, "the second copy", func() bool { return d.rows() == "lost completed" })
}

func TestOnlyJobsThatBothStoresHaveLostAreAGap(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	primary := pgtest.Start(t)
	d := newHistoryDesk(t, primary, briefly)
	finish := func(id string) api.JobRef {
		ref := d.start(api.Outgoing{MessageID: id})
		d.complete()
		d.copyPage(func() {})
		return ref
	}
	gapOn := func(server *pgtest.Server) int64 {
		db := must(postgres.Open(inclient.Store(d.client), postgres.Options{Name: "shop", URL: d.pg.Via(server.Addr()), Namespace: d.client.Namespace()}))
		t.Cleanup(db.Close)
		_, d.store = db.JobHistory()
		d.copyPage(func() {})
		gap, _, err := inclient.Store(d.client).JobHistory().HistoryGap(d.ctx, new(must(inclient.Store(d.client).QueueSettings(d.ctx, "in"))))
		check(err)
		return gap
	}
	maintainer := parley.NewServer(d.client, parley.ServerOptions{Logger: quiet, Config: "queues: [{name: other}]"}) // it evicts, but cannot copy
	check(maintainer.Start(d.ctx))
	defer func() { check(maintainer.Shutdown(d.ctx)) }()

	finish("replicated")
	standby := primary.Standby(t)
	d.awaitEviction(finish("lost"), finish("forgotten"))
	must(d.store.Forget(d.ctx, "in", "forgotten", nil, true))
	primary.Kill(t)
	primary.Restart(t)
	d.equal("the gap after a restart", gapOn(primary), 0)

	d.horizon = time.Hour
	held := finish("held")
	for range 30 { // enough for copies to be merged
		finish("")
	}
	pastRetention := time.Now().Add(3 * time.Second)
	redistest.Eventually(t, "the end of the retention", func() bool { return !d.isInRedis(held) || time.Now().After(pastRetention) })
	standby.Promote(t)
	d.equal("the gap after a failover", gapOn(standby), 2)
	d.pg.OwnerURL = strings.Replace(d.pg.OwnerURL, primary.Addr(), standby.Addr(), 1)
	d.equal("rows in the standby", strings.Count(d.rows(), "completed"), 32)

	standby.Kill(t)
	standby.Restart(t)
	d.horizon = 0
	d.equal("the gap after another restart", gapOn(standby), 2)
	d.awaitEviction(held)
}
