package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/broker"
	"parley/client"
	"parley/internal/model"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestADatabasesPasswordIsRotatedUnderLoad(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	hba := filepath.Join(os.TempDir(), fmt.Sprintf("parley-hba-%d", os.Getpid())) // the server's user cannot read t.TempDir
	x := newReloadRig(t)
	x.must(os.WriteFile(hba, []byte("host all postgres all trust\nhost all all all password\n"), 0o644))
	t.Cleanup(func() { _ = os.Remove(hba) })
	pg := pgtest.Start(t, "hba_file="+hba)
	superuser := pg.URL("postgres", "postgres")
	pgtest.Exec(t, superuser, "CREATE ROLE app LOGIN")
	_, err := postgres.Migrate(t.Context(), superuser, client.DefaultNamespace, "app", false)
	x.must(err)
	rotate := func(password string) {
		pgtest.Exec(t, superuser, "ALTER ROLE app PASSWORD '"+password+"'")
		x.write("url", pg.URL("app:"+password, "postgres"))
	}
	rotate("first-secret")
	x.start("databases: [{name: d, url: 'file:url'}]\nqueues: [{name: q}]\nplugins: [{name: p, queue: q, source: m.wasm, capabilities: ['database:d']}]", Options{})
	x.handles("p", "q")

	const messages = 300
	_, err = x.broker.Send(t.Context(), "q", make([]broker.Outgoing, messages)...)
	x.must(err)
	rotate("second-secret")
	redistest.Eventually(t, "the messages", func() bool { return x.monitor("p").Settled[model.Committed] == 1+messages })
	for _, url := range []string{pg.URL("app:second-secret", "postgres"), "", pg.URL("app:second-secret", "another")} { // the later ones are ignored
		x.write("url", url)
		pgtest.Exec(t, superuser, "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = 'app'")
		x.handles("p", "q")
	}
	wrong := postgres.Diagnose(t.Context(), strings.Replace(pg.URL("app:wrong", "postgres"), "disable", "prefer", 1), client.DefaultNamespace).Problem
	if text := fmt.Sprint(wrong); !strings.Contains(text, "password authentication failed") || strings.Contains(text, "TLS") {
		t.Errorf("with a wrong password: %s", text)
	}
	if settled := x.monitor("p").Settled; settled[model.RolledBack] > 0 {
		t.Errorf("attempts have failed: %v", settled)
	}
}
