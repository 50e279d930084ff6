package server

import (
	"fmt"
	"testing"

	"parley/client"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestReloadGrantsADatabaseAndClosesOldPools(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	db := pgtest.Start(t).NewDatabase(t, "")
	x := newReloadRig(t)
	_, err := postgres.Migrate(t.Context(), db.OwnerURL, client.DefaultNamespace, db.Name, false)
	x.must(err)
	x.write("url", db.URL)
	const databases = "databases: [{name: d, url: 'file:url'}]\n"
	x.start(databases+onePlugin, Options{})
	for n := 1; n <= 10; n++ {
		x.must(x.reloadWith(databases + fmt.Sprintf("plugins: [{name: p, queue: q, source: m.wasm, top: %d, capabilities: ['database:d']}]", n)))
		x.handles("p", "q")
	}
	if handled := pgtest.Exec(t, db.OwnerURL, "SELECT count(*) > 0 FROM parley.inbox"); handled != "t" {
		t.Errorf("the attempts had no transaction: %q", handled)
	}
	x.must(x.reloadWith(databases + onePlugin))
	redistest.Eventually(t, "only the connections of maintenance to be left", func() bool {
		return pgtest.Exec(t, db.OwnerURL, "SELECT count(*) <= 3 FROM pg_stat_activity WHERE usename = '"+db.Name+"'") == "t"
	})
}
