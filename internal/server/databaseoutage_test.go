package server

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/admin"
	"parley/broker"
	"parley/client"
	"parley/internal/model"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func (x *reloadRig) newDatabase(server *pgtest.Server, name string) pgtest.Database {
	db := server.NewDatabase(x.t, "")
	_, err := postgres.MigrateWithHistory(x.t.Context(), db.OwnerURL, client.DefaultNamespace, db.Name, false)
	x.must(err)
	x.write(name, db.URL)
	return db
}

// TestWhatStopsAndWhatGoesOn follows the table of that name in docs/operations/failover.md.
func TestWhatStopsAndWhatGoesOn(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	pg, redis, x := pgtest.Start(t), redistest.Start(t, redistest.Persistent()), newReloadRig(t)
	x.newDatabase(pg, "shop")
	x.newDatabase(pg, "archive")
	x.start(`
databases: [{name: shop, url: 'file:shop'}, {name: archive, url: 'file:archive'}]
queues: [{name: own}, {name: reached, jobs: {}}, {name: unrelated, jobs: {history: {database: archive}}}]
plugins:
  - {name: own, queue: own, source: m.wasm, capabilities: ['database:shop', 'queue:reached']}
  - {name: reached, queue: reached, source: m.wasm}
  - {name: unrelated, queue: unrelated, source: m.wasm}`, Options{Redis: client.Options{URL: redis.URL()}})
	committed := func(queue string) int64 { return x.monitor(queue).Settled[model.Committed] }
	goOn := func(queues ...string) {
		t.Helper()
		for _, queue := range queues {
			x.handles(queue, queue)
		}
	}
	restartRedis := func() {
		redis.Restart(t)
		redistest.Eventually(t, "Redis", func() bool { return x.isDefined("own") })
	}
	doctorSays := func(want string) {
		t.Helper()
		redistest.Eventually(t, "doctor to say "+want, func() bool {
			diagnosis, _ := admin.Doctor(t.Context(), client.Options{URL: redis.URL()})
			return strings.Contains(fmt.Sprint(diagnosis.Findings), want) && !strings.Contains(fmt.Sprint(diagnosis.Findings), "fence archive")
		})
	}
	goOn("own", "reached", "unrelated")
	doctorSays("fence shop ok after a restart, it holds back own, reached")

	restartRedis()
	doctorSays("fence shop ok")
	goOn("own", "reached", "unrelated")

	pg.Kill(t)
	own := committed("own")
	_, err := x.broker.Send(t.Context(), "own", broker.Outgoing{})
	x.must(err)
	goOn("reached", "unrelated")

	restartRedis()
	reached := committed("reached")
	_, err = x.broker.SendWith(t.Context(), "reached", broker.SendOptions{StoreWhileOff: true}, broker.Outgoing{}) // as a webhook does
	x.must(err)
	_, err = x.broker.Send(t.Context(), "own", broker.Outgoing{})
	x.must(err)
	if _, err := x.broker.Send(t.Context(), "reached", broker.Outgoing{}); !errors.Is(err, broker.ErrUnreachable) {
		t.Errorf("a start behind the fence: %v", err)
	}
	goOn("unrelated")
	doctorSays("it holds back own, reached now Redis has restarted")
	if committed("own") != own || committed("reached") != reached {
		t.Error("a queue has not waited for the database")
	}

	pg.Restart(t)
	redistest.Eventually(t, "the stored webhook", func() bool { return committed("reached") == reached+1 })
	redistest.Eventually(t, "the postponed messages", func() bool {
		x.host.EndBackoffs()
		return committed("own") == own+2
	})
}
