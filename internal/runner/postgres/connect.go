package postgres

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"parley/broker"
)

// MinServerVersion is the oldest major version of PostgreSQL that Parley supports.
const MinServerVersion = 14

const connectTimeout = 5 * time.Second

func parseURL(url string) (*pgxpool.Config, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil { // its text can quote the password
		return nil, broker.ErrInvalid.With("the database URL cannot be parsed, or names a file that cannot be read: write postgres://user:password@host:5432/database, with special characters percent-encoded")
	}
	conn := config.ConnConfig
	// Unnamed statements also work through PgBouncer in transaction mode; prepare names them where that is possible.
	conn.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	conn.ConnectTimeout = cmp.Or(conn.ConnectTimeout, connectTimeout)
	if conn.ValidateConnect == nil { // a connection to a standby would stay there, and never work
		conn.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	conn.RuntimeParams["application_name"] = cmp.Or(conn.RuntimeParams["application_name"], "parley")
	// The SDKs parse the text form of values.
	conn.RuntimeParams["client_encoding"], conn.RuntimeParams["DateStyle"] = "UTF8", "ISO"
	return config, nil
}

func connect(ctx context.Context, url string) (*pgx.Conn, error) {
	config, err := parseURL(url)
	if err != nil {
		return nil, err
	}
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	if err != nil {
		return nil, broker.ErrDatabaseUnreachable.With("%s", oneLine(err))
	}
	return conn, nil
}

func checkServerVersion(conn *pgx.Conn) error {
	version := conn.PgConn().ParameterStatus("server_version")
	digits := len(version) - len(strings.TrimLeft(version, "0123456789"))
	if major, _ := strconv.Atoi(version[:digits]); major < MinServerVersion {
		return broker.ErrDatabaseSchema.With("PostgreSQL %s is too old: upgrade to %d or later", version, MinServerVersion)
	}
	return nil
}

// session is what is known about one connection.
type session struct {
	source   string // of the installation
	direct   bool   // no pooler is in between, so named statements work
	resetSQL string // undoes what a handler did to the session
	prepared map[string]*prepared
	reused   []*prepared // by the running attempt

	// tenant identifies the inbox whose statements are prepared; 0 on a new connection.
	tenant     uint64
	handedOver bool // the attempt before the running one had another tenant
}

const sessionKey = "parley"

func sessionOf(conn *pgx.Conn) *session { return conn.PgConn().CustomData()[sessionKey].(*session) }

// newPool returns a pool that connects on demand and checks the schema on each new connection.
func (d *Database) newPool(size int) (*pgxpool.Pool, error) {
	config, err := parseURL(d.opt.URL)
	if err != nil {
		return nil, fmt.Errorf("database %s: %w", d.opt.Name, err)
	}
	config.MaxConns, config.MinConns, config.MaxConnIdleTime = int32(size), 0, d.opt.idleTime
	config.HealthCheckPeriod = d.opt.idleTime / 4
	if d.opt.ReadURL != nil {
		config.BeforeConnect = d.useCurrentLogin
	}
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		installed, err := describe(ctx, conn, d.opt.schema)
		if err == nil {
			err = installed.check(d.opt.Namespace)
		}
		if err == nil {
			d.scopes.setSource(installed.source)
			conn.PgConn().CustomData()[sessionKey], err = newSession(ctx, conn, d.opt.schema, installed.source)
		}
		return err
	}
	return pgxpool.NewWithConfig(context.Background(), config)
}

func newSession(ctx context.Context, conn *pgx.Conn, s schema, source string) (*session, error) {
	// A pooler makes up the process id that it announces, and applies the connection's parameters with SET, which a reset would undo.
	const query = "SELECT pg_backend_pid(), quote_nullable(jsonb_object_agg(name, setting)) FROM pg_settings WHERE source = 'session'"
	var backend uint32
	var kept string
	err := conn.QueryRow(ctx, query).Scan(&backend, &kept)
	resetSQL := s.in("SELECT parley.reset_session(") + kept + ")"
	return &session{source: source, direct: backend == conn.PgConn().PID(), resetSQL: resetSQL, prepared: map[string]*prepared{}}, err
}
