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
}

// exposedSQL covers every role that a handler could switch to. Reading the installation's secret would let it forge a receipt.
const exposedSQL = `
	SELECT coalesce(array_agg(c.relname::text ORDER BY c.relname), '{}') FROM pg_class c
	WHERE c.relnamespace = 'parley'::regnamespace AND c.relkind = 'r' AND EXISTS (
		SELECT FROM pg_roles r WHERE pg_has_role(r.oid, 'MEMBER') AND (
			has_any_column_privilege(r.oid, c.oid, 'INSERT, UPDATE') OR has_table_privilege(r.oid, c.oid, 'DELETE, TRUNCATE') OR
			c.relname = 'installation' AND has_any_column_privilege(r.oid, c.oid, 'SELECT')))`

// Diagnose checks the server's version, the schema, and the privileges of the role in url.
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
	installed, err := describe(ctx, conn)
	if err == nil {
		err = installed.check(namespace)
	}
	if err == nil {
		err = conn.QueryRow(ctx, exposedSQL).Scan(&d.Exposed)
	}
	if err == nil {
		err = conn.QueryRow(ctx, "SELECT 'off' IN (current_setting('synchronous_commit'), current_setting('fsync'))").Scan(&d.AsyncCommit)
	}
	d.Problem = err
	return d
}
