package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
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
	if conn.ConnectTimeout == 0 {
		conn.ConnectTimeout = connectTimeout
	}
	if conn.RuntimeParams["application_name"] == "" {
		conn.RuntimeParams["application_name"] = "parley"
	}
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

func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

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
	prepared map[string]*pgconn.StatementDescription
}

const sessionKey = "parley"

func sessionOf(conn *pgx.Conn) *session { return conn.PgConn().CustomData()[sessionKey].(*session) }

// newPool returns a pool that connects on demand and checks the schema on each new connection.
func (d *Database) newPool(size int, adjust func(*pgx.ConnConfig)) (*pgxpool.Pool, error) {
	config, err := parseURL(d.opt.URL)
	if err != nil {
		return nil, fmt.Errorf("database %s: %w", d.opt.Name, err)
	}
	config.MaxConns, config.MinConns, config.MaxConnIdleTime = int32(size), 0, 5*time.Minute
	if adjust != nil {
		adjust(config.ConnConfig)
	}
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		installed, err := describe(ctx, conn)
		if err == nil {
			err = installed.check(d.opt.Namespace)
		}
		var backend uint32 // a pooler makes up the process id that it announces
		if err == nil {
			err = conn.QueryRow(ctx, "SELECT pg_backend_pid()").Scan(&backend)
		}
		conn.PgConn().CustomData()[sessionKey] = &session{installed.source, backend == conn.PgConn().PID(), map[string]*pgconn.StatementDescription{}}
		return err
	}
	return pgxpool.NewWithConfig(context.Background(), config)
}

// maxPrepared bounds the named statements of a connection, for handlers that build their SQL.
const maxPrepared = 128

// prepare makes text a named statement, which pgx then uses by itself. It returns nil where that is not possible.
func prepare(ctx context.Context, conn *pgx.Conn, text string) (*pgconn.StatementDescription, error) {
	s := sessionOf(conn)
	if known := s.prepared[text]; known != nil || !s.direct || len(s.prepared) >= maxPrepared {
		return known, nil
	}
	described, err := conn.Prepare(ctx, text, text)
	if err == nil {
		s.prepared[text] = described
	}
	return described, err
}

// stateNoConnection is the SQLSTATE connection_failure. It stands for every error that did not come from the server.
const stateNoConnection = "08006"

// stateInFailedTransaction is the error of every statement after a failed one.
const stateInFailedTransaction = "25P02"

func sqlState(err error) string {
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok {
		return failure.Code
	}
	return stateNoConnection
}

// transient reports whether an error says something about the database, and nothing about the message: a lost connection, a deadlock,
// a lock timeout, a shutdown, exhausted resources, or a primary that has become a standby.
func transient(err error) bool {
	state := sqlState(err)
	return stalePlan(err) || slices.Contains([]string{"08", "40", "53"}, state[:2]) && state != "08P01" ||
		slices.Contains([]string{"55P03", "57P01", "57P02", "57P03", "25006"}, state)
}

// stalePlan reports whether a prepared statement failed because its table has changed since.
func stalePlan(err error) bool {
	failure, ok := errors.AsType[*pgconn.PgError](err)
	return ok && failure.Code == "0A000" && failure.Routine == "RevalidateCachedQuery"
}
