package cli

import (
	"strings"
	"testing"

	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/tier"
)

func TestMigrateForAPoolersLoginName(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s, server := newCLI(t), pgtest.Start(t)
	pg := server.NewDatabase(t, "")
	pooled := strings.Replace(server.StartBouncer(t, pg), pg.Name+"@", pg.Name+".project@", 1)
	file := s.written("shop.yaml", `databases: [{name: shop, url: "file:`+s.written("url", pooled)+`"}]`)
	migrate := []string{"database", "migrate", "-f", file, "--owner-url", pg.OwnerURL}
	s.refused(1, migrate, "--db-role")
	s.must(append(migrate, "--db-role", pg.Name)...)
	wantContains(t, s.must("doctor", "-f", file).out, "schema up to date")

	pgtest.Exec(t, pg.OwnerURL, "CREATE ROLE application LOGIN; GRANT INSERT, SELECT (id) ON parley.outbox TO application")
	if id := pgtest.Exec(t, server.URL("application", pg.Name), "INSERT INTO parley.outbox (queue, session_id) VALUES ('q', 's') RETURNING id"); len(id) != 36 {
		t.Errorf("the documented grant returned the id %q", id)
	}
}
