package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// testedShop is a database with the tables of the stock example. Its role may create schemas, but no databases.
type testedShop struct {
	*testing.T
	pgtest.Database
	server *pgtest.Server
	tables string
}

const (
	bolt           = `{"part": "bolt", "quantity": 1}`
	insertOrder    = `INSERT INTO parley.outbox (queue, message_id, body) VALUES ('in', 'o-1', '` + bolt + `')`
	temporariesSQL = `SELECT count(*) FROM (SELECT nspname FROM pg_namespace UNION ALL SELECT datname FROM pg_database WHERE datdba = current_database()::text::regrole) t (name)
		WHERE name LIKE 'parley\_test\_%'`
)

func (s testedShop) config(url string) string {
	return fmt.Sprintf(`
storage_format: 4
databases: [{name: shop, url: "file:%s", outbox: on}]
queues: [{name: in, jobs: {history: {database: shop}}}]
plugins: [{name: stock, queue: in, source: %q, capabilities: ["database:shop"]}]
`, writeFile(s.T, "url", url), compiled.PluginFile(s.T, stockExample))
}

func (s testedShop) start(flags ...string) *devFixture {
	s.Helper()
	return s.startAt(s.URL, flags...)
}

func (s testedShop) startAt(url string, flags ...string) *devFixture {
	s.Helper()
	f := startDevFixture(s.T, s.config(url), flags...)
	if f.redis == "" {
		s.Fatalf("the fixture did not start: %s", f.stderr)
	}
	return f
}

func (s testedShop) admin(statements string) { s.Helper(); pgtest.Exec(s.T, s.OwnerURL, statements) }

func (s testedShop) want(url, query, want string) {
	s.Helper()
	if got := pgtest.Exec(s.T, url, query); got != want {
		s.Errorf("%s: got %q, want %q", query, got, want)
	}
}

// order runs the job o-1, which must be new to f.
func (s testedShop) order(f *devFixture) {
	s.Helper()
	if shown := f.run("job", "show", "in", "o-1"); shown.code == 0 {
		s.Errorf("a new fixture has the job %s", shown.out)
	}
	f.must("job", "start", "in", "--id", "o-1", "--body", bolt)
	s.wantCompleted(f)
}

func (s testedShop) wantCompleted(f *devFixture) {
	s.Helper()
	if reply := f.advance("0s"); reply.Outcome != "" {
		s.Fatal(reply.Text)
	}
	wantContains(s.T, f.must("job", "show", "in", "o-1").out, `"status":"completed"`)
}

func TestDevWithPostgreSQL(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	server := pgtest.Start(t)
	tables, err := os.ReadFile(stockExample + "/schema.sql")
	if err != nil {
		t.Fatal(err)
	}
	for name, run := range map[string]func(testedShop){
		"fixtures share only the application's tables": fixturesShareOnlyTables,
		"the shared outbox":                            fixtureRelaysOnlyItsOwnRows,
		"beside a host":                                fixtureLeavesAHostAlone,
		"fresh databases":                              freshDatabasesShareNothing,
		"PgBouncer":                                    fixturesWorkThroughPgBouncer,
		"after a kill":                                 fixtureDropsWhatIsAbandoned,
		"a role without CREATE":                        restrictedRoleWorksInPlace,
		"a slow first sweep":                           fixtureAwaitsItsFirstSweep,
		"dev migrates, and keeps":                      devMigrates,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := testedShop{t, server.NewDatabase(t, string(tables)), server, string(tables)}
			s.admin("GRANT CREATE ON DATABASE " + s.Database.Name + " TO " + s.Database.Name)
			run(s)
		})
	}
}

func fixturesShareOnlyTables(s testedShop) {
	first := s.start()
	s.order(first)
	history := pgtest.Exec(s.T, s.URL, `SELECT nspname FROM pg_namespace WHERE nspname LIKE 'parley\_test%'`) + ".job_history"
	redistest.Eventually(s.T, "the job to be in the history", func() bool { return pgtest.Exec(s.T, s.URL, "SELECT id FROM "+history) == "o-1" })
	second := s.start()
	s.order(second)
	first.stop()
	second.stop()
	s.want(s.URL, "SELECT reserved FROM parts WHERE name = 'bolt'", "2")
	s.want(s.OwnerURL, temporariesSQL, "0")
	s.want(s.URL, "SELECT identity, (SELECT count(*) FROM parley.inbox), (SELECT count(*) FROM parley.pending) FROM parley.owner", "|0|0")
	if logged := first.stderr.String() + second.stderr.String(); strings.Contains(logged, "database") {
		s.Errorf("the fixtures logged %s", logged)
	}
}

func fixtureRelaysOnlyItsOwnRows(s testedShop) {
	cli{s.T, "", "shop"}.must("database", "migrate", "-f", writeFile(s.T, "shop.yaml", s.config(s.URL)))
	pgtest.Exec(s.T, s.URL, "INSERT INTO parley.outbox (queue, body) VALUES ('in', 'earlier')")
	f := s.start()
	f.advance("11h")
	pgtest.Exec(s.T, s.URL, insertOrder+"; INSERT INTO parley.outbox (queue) VALUES ('typo')")
	s.wantCompleted(f)
	other := s.start()
	pgtest.Exec(s.T, s.URL, "INSERT INTO parley.outbox (queue, body) VALUES ('in', 'ambiguous')")
	for _, each := range []*devFixture{f, other} {
		wantContains(s.T, each.advance("0s").Text, "several tests share that table")
	}
	other.stop()
	f.stop()
	wantContains(s.T, f.stderr.String(), "rows from before this test (1)", "was rejected", "typo")
	s.want(s.URL, "SELECT body FROM parley.outbox ORDER BY n", "earlier ambiguous")
}

func fixtureLeavesAHostAlone(s testedShop) {
	host := &author{cli: cli{s.T, "", "shop"}}
	host.runDev("-f", writeFile(s.T, "shop.yaml", s.config(s.URL)))
	redistest.Eventually(s.T, "the host to sweep", func() bool { return pgtest.Exec(s.T, s.URL, "SELECT name FROM parley.sweepers") == "shop" })
	owner := pgtest.Exec(s.T, s.URL, "SELECT identity, challenged_at FROM parley.owner")
	f := s.start()
	s.order(f)
	pgtest.Exec(s.T, s.URL, insertOrder)
	f.advance("0s")
	host.dev.await(`"attempt"`)
	wantContains(s.T, f.stderr.String(), "a host is using it")
	s.want(s.URL, "SELECT identity, challenged_at FROM parley.owner", owner)

	elsewhere := startDevFixture(s.T, s.config(s.URL), "--namespace", "staging")
	wantContains(s.T, elsewhere.stderr.String(), `belongs to namespace "shop"`)
}

func freshDatabasesShareNothing(s testedShop) {
	wantContains(s.T, startDevFixture(s.T, s.config(s.URL), "--fresh-databases").stderr.String(), `ALTER ROLE "`+s.Database.Name+`" CREATEDB`)
	s.admin("ALTER ROLE " + s.Database.Name + " CREATEDB")
	fixtures := []*devFixture{s.start("--fresh-databases"), s.start("--fresh-databases")}
	for _, f := range fixtures {
		url := f.advance("0s").DatabaseURLs["shop"]
		pgtest.Exec(s.T, url, s.tables+insertOrder)
		s.wantCompleted(f)
		s.want(url, "SELECT reserved FROM parts WHERE name = 'bolt'", "1")
		pgtest.Connect(s.T, url) // a pool that the test forgot to close
	}
	for _, f := range fixtures {
		f.stop()
	}
	s.want(s.URL, "SELECT sum(reserved), to_regnamespace('parley') FROM parts", "0|")
	s.want(s.OwnerURL, temporariesSQL, "0")
}

func fixturesWorkThroughPgBouncer(s testedShop) {
	url := s.server.StartBouncer(s.T, s.Database)
	first, second := s.startAt(url), s.startAt(url)
	s.order(second)
	second.stop()
	pgtest.Exec(s.T, url, insertOrder)
	s.wantCompleted(first)
	first.stop()
	s.admin("ALTER ROLE " + s.Database.Name + " CREATEDB")
	wantContains(s.T, startDevFixture(s.T, s.config(url), "--fresh-databases").stderr.String(), "give PgBouncer a * entry")
	s.want(s.OwnerURL, temporariesSQL, "0")
}

func fixtureDropsWhatIsAbandoned(s testedShop) {
	s.admin("ALTER ROLE " + s.Database.Name + " CREATEDB")
	const old = "parley_test_1000000000_"
	pgtest.Connect(s.T, s.URL+"&application_name="+old+"suspendedaaa")
	for kind, flag := range map[string]string{"SCHEMA": "--fresh-databases=false", "DATABASE": "--fresh-databases"} {
		for _, name := range []string{old + "killedaaaaaa", old + "runningaaaaa", old + "suspendedaaa", "parley_test_of_a_user"} {
			pgtest.Exec(s.T, s.URL, "CREATE "+kind+" "+name)
		}
		pgtest.Exec(s.T, s.URL, "COMMENT ON "+kind+" "+old+"runningaaaaa IS 'last seen 9000000000'")
		s.start(flag).stop()
	}
	const kept = old + "runningaaaaa " + old + "suspendedaaa parley_test_of_a_user"
	s.want(s.URL, "SELECT nspname FROM pg_namespace WHERE nspname LIKE 'parley_test%' ORDER BY 1", kept)
	s.want(s.URL, "SELECT datname FROM pg_database WHERE datdba = current_user::text::regrole ORDER BY 1", kept)
}

// restrictedRoleWorksInPlace runs a fixture with the roles that the manual recommends for production.
func restrictedRoleWorksInPlace(s testedShop) {
	s.admin("REVOKE CREATE ON DATABASE " + s.Database.Name + " FROM " + s.Database.Name)
	wantContains(s.T, startDevFixture(s.T, s.config(s.URL)).stderr.String(), "parley database migrate --owner-url")
	cli{s.T, "", "shop"}.must("database", "migrate", "-f", writeFile(s.T, "shop.yaml", s.config(s.URL)), "--owner-url", s.OwnerURL)
	f := s.start()
	s.admin(insertOrder)
	s.wantCompleted(f)
	wantContains(s.T, f.stderr.String(), "GRANT CREATE ON DATABASE "+s.Database.Name)
}

// A role without CREATE uses the schema parley, where the test can delay the sweep.
func fixtureAwaitsItsFirstSweep(s testedShop) {
	s.admin("REVOKE CREATE ON DATABASE " + s.Database.Name + " FROM " + s.Database.Name)
	cli{s.T, "", "shop"}.must("database", "migrate", "-f", writeFile(s.T, "shop.yaml", s.config(s.URL)), "--owner-url", s.OwnerURL)
	blocker := pgtest.Connect(s.T, s.OwnerURL)
	if _, err := blocker.Exec(s.Context(), "BEGIN; LOCK parley.sweepers"); err != nil {
		s.Fatal(err)
	}
	config, ready := s.config(s.URL), make(chan *devFixture, 1)
	go func() { ready <- startDevFixture(s.T, config) }()
	const delayed = `SELECT count(*) > 0 FROM pg_locks JOIN pg_database ON oid = database
		WHERE datname = current_database() AND waitstart < now() - interval '1 second'`
	redistest.Eventually(s.T, "the sweep to wait", func() bool { return strings.HasPrefix(pgtest.Exec(s.T, s.OwnerURL, delayed), "t") })
	if len(ready) > 0 {
		s.Error("the fixture is ready behind the fence")
	}
	_ = blocker.Close(s.Context())
	s.order(<-ready)
}

func devMigrates(s testedShop) {
	a := &author{cli: cli{s.T, "", "shop"}}
	a.runDev("-f", writeFile(s.T, "shop.yaml", s.config(s.URL)))
	pgtest.Exec(s.T, s.URL, insertOrder)
	redistest.Eventually(s.T, "the job to be in the history", func() bool { return pgtest.Exec(s.T, s.URL, "SELECT id FROM parley.job_history") == "o-1" })
	wantContains(s.T, a.dev.end().err, "has been migrated")
	f := s.start()
	s.order(f)
	f.stop()
	s.want(s.URL, "SELECT id FROM parley.job_history", "o-1")
}
