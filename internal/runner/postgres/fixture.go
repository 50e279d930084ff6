package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/jackc/pgx/v5"

	"parley/broker"
)

// Isolation says what a Fixture shares with the other users of a database.
type Isolation int

// The levels of Isolation.
const (
	InPlace     Isolation = iota // everything; the schema parley is created or upgraded
	OwnSchema                    // the application's tables and parley.outbox; Parley's other tables are in a temporary schema
	OwnDatabase                  // only the server
)

// Fixture prepares databases for development and tests. It outlives its hosts, so a new config finds the same data. It is safe for concurrent use.
type Fixture struct {
	isolation Isolation
	warn      func(string, ...any)

	mu          sync.Mutex            // guards the fields below
	temporaries map[string]*temporary // by address: two names for one database share theirs
	databases   map[string]*Database  // by name, the last that were opened
	urls        map[string]string     // by name
}

// NewFixture returns a Fixture that has not connected yet.
func NewFixture(isolation Isolation, warn func(string, ...any)) *Fixture {
	return &Fixture{isolation: isolation, warn: warn, temporaries: map[string]*temporary{}, databases: map[string]*Database{}, urls: map[string]string{}}
}

// Open is like the function Open, but first gives the database its schema.
func (f *Fixture) Open(ctx context.Context, b Broker, opt Options, hasHistory bool) (*Database, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := setup{Fixture: f, opt: opt, migration: Migration{Namespace: opt.Namespace, History: hasHistory}}
	err := s.run(ctx)
	switch isDown := errors.Is(err, broker.ErrDatabaseUnreachable); {
	case isDown && f.isolation != OwnDatabase: // a host starts during an outage, and many tests need no database
		s.warnf("%s; start again once it answers", oneLine(err))
		if f.isolation == OwnSchema && s.opt.schema == sharedSchema {
			s.opt.schema = temporaryPrefix + "missing" // if it answers later, the schema parley is still not this test's
		}
	case err != nil:
		return nil, fmt.Errorf("database %s: %w", opt.Name, err)
	}
	db, err := Open(b, s.opt)
	if err == nil {
		f.databases[opt.Name], f.urls[opt.Name] = db, s.opt.URL
	}
	return db, err
}

// URLs returns, by name, where the application's tables are.
func (f *Fixture) URLs() map[string]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.urls)
}

// Close drops what f has created. Its hosts must have stopped.
func (f *Fixture) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range f.temporaries {
		t.close()
	}
	clear(f.temporaries)
}

// setup is one call of Fixture.Open, which holds the lock.
type setup struct {
	*Fixture
	opt       Options
	migration Migration
	conn      *pgx.Conn // to the database of the config file
}

func (s *setup) warnf(format string, args ...any) {
	s.warn("database " + s.opt.Name + ": " + fmt.Sprintf(format, args...))
}

func (s *setup) run(ctx context.Context) (err error) {
	if s.conn, err = connect(ctx, s.opt.URL); err != nil {
		return err
	}
	defer func() { _ = s.conn.Close(ctx) }()
	if err := s.conn.QueryRow(ctx, "SELECT current_user").Scan(&s.migration.Role); err != nil { // a pooler may have mapped the login name
		return err
	}
	switch s.isolation {
	case OwnDatabase:
		return s.useOwnDatabase(ctx)
	case OwnSchema:
		return s.useOwnSchema(ctx)
	}
	return s.migrateInPlace(ctx, s.migration)
}

// migrateInPlace changes nothing if the schema is current, so a role that does not own it needs no privilege.
func (s *setup) migrateInPlace(ctx context.Context, m Migration) error {
	planned, err := migrate(ctx, s.opt.URL, sharedSchema, m, true)
	if err != nil || planned.From >= SchemaVersion && !planned.History {
		return err
	}
	if _, err = migrate(ctx, s.opt.URL, sharedSchema, m, false); err == nil {
		if s.isolation == InPlace {
			s.warnf("Parley's schema was missing or old, and has been migrated; serve needs parley database migrate for that")
		}
		return nil
	}
	if isOnlyAnIndex := planned.From >= SchemaVersion; isOnlyAnIndex { // or the history's tables, whose lack the host reports
		return nil
	}
	return fmt.Errorf("%w; run parley database migrate --owner-url URL", err)
}

func (s *setup) useOwnDatabase(ctx context.Context) error {
	t, err := s.temporary(ctx, temporaryDatabase)
	if sqlState(err) == stateNoPrivilege {
		return fmt.Errorf("the role may not create a fresh database: run ALTER ROLE %s CREATEDB, or test without fresh databases", pgx.Identifier{s.migration.Role}.Sanitize())
	} else if err != nil {
		return err
	}
	s.opt.URL, s.opt.ReadURL = withDatabase(s.opt.URL, t.name), nil
	_, err = migrate(ctx, withDatabase(t.url, t.name), sharedSchema, s.migration, false)
	if errors.Is(err, broker.ErrDatabaseUnreachable) {
		return fmt.Errorf("%w; if the URL names a pooler, name PostgreSQL itself, or give PgBouncer a * entry under [databases]", err)
	}
	return err
}

// missingPrivilegeSQL returns the statement that would let this role have a temporary schema, or "". $1 says that it relays the outbox.
const missingPrivilegeSQL = `SELECT CASE
	WHEN NOT has_database_privilege(current_database(), 'CREATE') THEN format('GRANT CREATE ON DATABASE %I TO %I', current_database(), current_user)
	WHEN $1 AND NOT (has_table_privilege(to_regclass('parley.outbox'), 'SELECT') AND has_table_privilege(to_regclass('parley.outbox'), 'DELETE')
		AND has_table_privilege(to_regclass('parley.sweepers'), 'SELECT')) THEN format('GRANT SELECT, DELETE ON parley.outbox, parley.sweepers TO %I', current_user)
	ELSE '' END`

const stateNoPrivilege = "42501"

func (s *setup) useOwnSchema(ctx context.Context) error {
	// A test must no more write to the tables of production than a staging host.
	if installed, err := describe(ctx, s.conn, sharedSchema); err == nil {
		if err := installed.checkNamespace(s.opt.Namespace); err != nil {
			return err
		}
	}
	var grant string
	if err := s.conn.QueryRow(ctx, missingPrivilegeSQL, s.opt.Outbox).Scan(&grant); err != nil {
		return err
	}
	if grant != "" {
		s.warnf("this test uses the schema parley as a host does, so it sees earlier tests' jobs and cannot run beside others; to isolate it, run %s", grant)
		return s.migrateInPlace(ctx, s.migration)
	}
	t, err := s.temporary(ctx, temporarySchema)
	if err != nil {
		return err
	}
	s.opt.schema = schema(t.name)
	if _, err := migrate(ctx, t.url, s.opt.schema, s.migration, false); err != nil || !s.opt.Outbox {
		return err
	}
	if err := s.migrateInPlace(ctx, Migration{Namespace: s.opt.Namespace, Role: s.migration.Role}); err != nil { // applications insert there
		return err
	}
	return t.followOutbox(ctx)
}

// temporary returns the fixture's schema or database for the configured one, and creates it if there is none.
func (s *setup) temporary(ctx context.Context, kind temporaryKind) (*temporary, error) {
	config := s.conn.Config()
	address := fmt.Sprintln(config.Host, config.Port, config.Database)
	if s.temporaries[address] == nil {
		t, err := createTemporary(ctx, s.conn, s.opt.URL, kind, s.warnf)
		if err != nil {
			return nil, err
		}
		s.temporaries[address] = t
	}
	return s.temporaries[address], nil
}
