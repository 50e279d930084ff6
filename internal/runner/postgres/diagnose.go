package postgres

import (
	"context"
	"strings"
)

// Diagnosis is what a check of a database found.
type Diagnosis struct {
	ServerVersion string
	Role          string
	Problem       error    // why hosts cannot use the database; nil if they can
	Exposed       []string // Parley's tables that the role could read or change directly, and so a plugin could too
	AsyncCommit   bool     // a crash of PostgreSQL can lose commits
	SlowSearch    string   // the remedy, if the job history lacks its text index
	OddEncoding   string   // of a database with a job history, unless it is UTF-8

	Server           string // its address
	Pooled           bool   // a pooler is in between, so the figures below do not limit the hosts
	ConnectionLimit  int    // max_connections without the reserved ones
	OwnLimit         int    // the CONNECTION LIMIT of the role or the database, whichever is lower; -1 for none
	OtherConnections int    // open now, by programs other than hosts
}

// connectionsSQL takes a session for a host's if it has this one's role and application_name, or the default name.
const connectionsSQL = `
	SELECT pg_backend_pid(),
		current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int - coalesce(current_setting('reserved_connections', true)::int, 0),
		coalesce(least((SELECT nullif(rolconnlimit, -1) FROM pg_roles WHERE rolname = session_user), (SELECT nullif(datconnlimit, -1) FROM pg_database WHERE datname = current_database())), -1),
		(SELECT count(*) FROM pg_stat_activity WHERE datid IS NOT NULL AND usesysid IS NOT NULL AND application_name <> 'parley' AND
			(usename, application_name) <> (session_user, current_setting('application_name')))`

// exposedSQL covers every role that a handler could switch to. Reading the installation's secret would let it forge a receipt.
const exposedSQL = `
	SELECT coalesce(array_agg(c.relname::text ORDER BY c.relname), '{}') FROM pg_class c
	WHERE c.relnamespace = 'parley'::regnamespace AND c.relkind = 'r' AND EXISTS (
		SELECT FROM pg_roles r WHERE pg_has_role(r.oid, 'MEMBER') AND (
			has_any_column_privilege(r.oid, c.oid, 'INSERT, UPDATE') OR has_table_privilege(r.oid, c.oid, 'DELETE, TRUNCATE') OR
			c.relname = 'installation' AND has_any_column_privilege(r.oid, c.oid, 'SELECT')))`

// oddEncodingSQL passes over SQL_ASCII, which stores any bytes.
const oddEncodingSQL = `SELECT CASE WHEN to_regclass('parley.job_history') IS NULL OR name IN ('UTF8', 'SQL_ASCII') THEN '' ELSE name END
	FROM current_setting('server_encoding') name`

// Diagnose checks the server's version, the schema, the privileges of the role in url, and the limits on connections.
func Diagnose(ctx context.Context, url, namespace string) (d Diagnosis) {
	conn, err := connect(ctx, url)
	if err != nil {
		return Diagnosis{Problem: err}
	}
	defer func() { _ = conn.Close(ctx) }()
	d.ServerVersion, _, _ = strings.Cut(conn.PgConn().ParameterStatus("server_version"), " ")
	d.Role = conn.Config().User
	if d.Problem = checkServerVersion(conn); d.Problem != nil {
		return d
	}
	installed, err := describe(ctx, conn, sharedSchema)
	if err == nil {
		err = installed.check(namespace)
	}
	if err == nil {
		err = conn.QueryRow(ctx, exposedSQL).Scan(&d.Exposed)
	}
	if err == nil {
		err = conn.QueryRow(ctx, "SELECT 'off' IN (current_setting('synchronous_commit'), current_setting('fsync'))").Scan(&d.AsyncCommit)
	}
	if err == nil {
		d.SlowSearch, err = slowSearchWarning(ctx, conn)
	}
	if err == nil {
		err = conn.QueryRow(ctx, oddEncodingSQL).Scan(&d.OddEncoding)
	}
	if err == nil {
		var backend uint32
		err = conn.QueryRow(ctx, connectionsSQL).Scan(&backend, &d.ConnectionLimit, &d.OwnLimit, &d.OtherConnections)
		d.Server, d.Pooled = conn.PgConn().Conn().RemoteAddr().String(), backend != conn.PgConn().PID()
	}
	d.Problem = err
	return d
}
