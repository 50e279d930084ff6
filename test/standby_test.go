package test

import (
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/host/postgres"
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
