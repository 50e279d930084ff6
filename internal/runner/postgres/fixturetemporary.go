package postgres

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"parley/internal/system/sleep"
)

// The name of a temporary schema or database has the time of its creation, and its comment that of the last heartbeat. A session's lock would be
// simpler, but does not work through a pooler.
const (
	temporaryPrefix = "parley_test_"
	heartbeatEvery  = time.Second
	aliveFor        = 5 * time.Second // after a heartbeat, the fixture counts as running
	abandonedAfter  = time.Minute     // then another fixture drops it, unless its connection is open
)

// temporaryKind has the SQL in which a temporary schema and a temporary database differ.
type temporaryKind struct {
	keyword, dropOption string
	all                 string // the query for name, owner and comment
}

var (
	temporarySchema   = temporaryKind{"SCHEMA", "CASCADE", "SELECT nspname, nspowner, obj_description(oid, 'pg_namespace') FROM pg_namespace"}
	temporaryDatabase = temporaryKind{"DATABASE", "WITH (FORCE)", "SELECT datname, datdba, shobj_description(oid, 'pg_database') FROM pg_database"}
)

// listSQL is a subquery for those that fixtures have created, with the seconds for which each has been silent.
func (k temporaryKind) listSQL() string {
	return `(SELECT name, owner, comment,
		extract(epoch FROM now()) - coalesce(substring(comment FROM '^last seen ([0-9]{10})'), substring(name FROM '_([0-9]{10})_'))::bigint AS silent
		FROM (` + k.all + `) o (name, owner, comment) WHERE name ~ '^` + temporaryPrefix + `[0-9]{10}_[a-z2-7]{12}$') temporaries`
}

func (k temporaryKind) dropSQL(name string) string {
	return fmt.Sprintf("DROP %s IF EXISTS %s %s", k.keyword, name, k.dropOption)
}

// temporary is a schema or a database that lasts as long as its Fixture.
type temporary struct {
	kind   temporaryKind
	name   string
	url    string        // of the database in the config file
	pool   *pgxpool.Pool // one connection to that
	warnf  func(string, ...any)
	outbox atomic.Pointer[sharedOutbox] // nil unless it follows parley.outbox

	life  context.Context
	end   context.CancelFunc
	tasks sync.WaitGroup
}

// createTemporary also drops what killed fixtures have left.
func createTemporary(ctx context.Context, conn *pgx.Conn, url string, kind temporaryKind, warnf func(string, ...any)) (*temporary, error) {
	kind.dropAbandoned(ctx, conn)
	var now int64
	if err := conn.QueryRow(ctx, "SELECT extract(epoch FROM now())::bigint").Scan(&now); err != nil {
		return nil, err
	}
	t := &temporary{kind: kind, name: fmt.Sprint(temporaryPrefix, now, "_", strings.ToLower(rand.Text()[:12])), url: url, warnf: warnf}
	config, err := parseURL(url)
	if err != nil {
		return nil, err
	}
	config.MaxConns, config.MinConns, config.ConnConfig.RuntimeParams["application_name"] = 1, 0, t.name
	if t.pool, err = pgxpool.NewWithConfig(context.Background(), config); err != nil {
		return nil, err
	}
	creating, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout) // an interrupted statement could still succeed
	defer cancel()
	if _, err := t.pool.Exec(creating, "CREATE "+kind.keyword+" "+t.name); err != nil {
		t.pool.Close()
		return nil, err
	}
	t.life, t.end = context.WithCancel(context.Background())
	t.repeat(heartbeatEvery, func(ctx context.Context) { _ = t.heartbeat(ctx) }) // the host reports an outage
	return t, nil
}

// dropAbandoned ignores errors: another fixture may be doing the same, and the next one tries again.
func (k temporaryKind) dropAbandoned(ctx context.Context, conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	rows, _ := conn.Query(ctx, "SELECT name FROM "+k.listSQL()+` WHERE silent > $1 AND pg_get_userbyid(owner) = current_user
		AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE application_name = name)`, abandonedAfter.Seconds())
	names, _ := pgx.CollectRows(rows, pgx.RowTo[string])
	for _, name := range names {
		_, _ = conn.Exec(ctx, k.dropSQL(name))
	}
}

// repeat calls do until t is closed.
func (t *temporary) repeat(every time.Duration, do func(context.Context)) {
	t.tasks.Go(func() {
		for sleep.For(t.life, every) {
			ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
			do(ctx)
			cancel()
		}
	})
}

func (t *temporary) heartbeat(ctx context.Context) error {
	var mark string
	if t.outbox.Load() != nil {
		mark = followsOutboxMark
	}
	_, err := t.pool.Exec(ctx, fmt.Sprintf("DO $$ BEGIN EXECUTE format('COMMENT ON %s %s IS %%L', 'last seen ' || extract(epoch FROM now())::bigint || '%s'); END $$",
		t.kind.keyword, t.name, mark))
	return err
}

func (t *temporary) close() {
	t.end()
	t.tasks.Wait()
	defer t.pool.Close()
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	if outbox := t.outbox.Load(); outbox != nil {
		outbox.finish(ctx)
	}
	if _, err := t.pool.Exec(ctx, t.kind.dropSQL(t.name)); err != nil {
		t.warnf("%s is left for a later test to drop: %s", t.name, oneLine(err))
	}
}

// withDatabase returns a valid connection string with the name of another database.
func withDatabase(connection, name string) string {
	if !strings.HasPrefix(connection, "postgres://") && !strings.HasPrefix(connection, "postgresql://") {
		return connection + " dbname=" + name // the last keyword wins
	}
	base, query, _ := strings.Cut(connection, "?")
	scheme, rest, _ := strings.Cut(base, "://")
	authority, _, _ := strings.Cut(rest, "/")
	var kept []string
	for parameter := range strings.SplitSeq(query, "&") {
		key, _, _ := strings.Cut(parameter, "=")
		if key, _ = url.QueryUnescape(key); key != "" && key != "dbname" && key != "database" {
			kept = append(kept, parameter)
		}
	}
	return strings.TrimSuffix(scheme+"://"+authority+"/"+name+"?"+strings.Join(kept, "&"), "?")
}
