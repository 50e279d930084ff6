package postgres

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"parley/broker"
)

//go:embed schema1.sql
var schema1 string

//go:embed schema2.sql
var schema2 string

//go:embed history.sql
var historySchema string

//go:embed archive.sql
var archiveSchema string

// migrations[i] upgrades the schema from version i. A released one never changes, and a later one must keep the functions that hosts
// of earlier releases call.
var migrations = []string{schema1, schema2}

// SchemaVersion is the version of the schema that this build needs.
const SchemaVersion = 2

// Migration describes an upgrade of Parley's schema in one database.
type Migration struct {
	Namespace string // the only one that may use the database
	Role      string // that hosts connect as
	From      int    // the current version; 0 if there is no schema
	History   bool   // it also adds the tables of the job history and the dialog archive
	Warning   string // what is still wrong after it, with the remedy
}

// SQL returns the script that performs m in one transaction. It is only a grant if the schema is up to date.
func (m Migration) SQL() string { return m.script(sharedSchema) }

func (m Migration) script(s schema) string {
	var script strings.Builder
	script.WriteString("BEGIN;\n")
	if m.From == 0 {
		// IF NOT EXISTS would need the privilege to create a schema even if there is one.
		script.WriteString(s.in("DO $$ BEGIN IF to_regnamespace('parley') IS NULL THEN CREATE SCHEMA parley; END IF; END $$;\n"))
	}
	for _, step := range migrations[min(m.From, SchemaVersion):] {
		script.WriteString("\n" + s.in(step) + "\n")
	}
	if m.History {
		script.WriteString("\n" + s.in(archiveSchema+"\n"+historySchema) + "\n")
	}
	if m.From < SchemaVersion {
		fmt.Fprintf(&script, s.in("INSERT INTO parley.installation (version, namespace) VALUES (%d, %s)\n    ON CONFLICT (only_row) DO UPDATE SET version = excluded.version;\n"),
			SchemaVersion, quoteLiteral(m.Namespace))
	}
	fmt.Fprintf(&script, s.in("GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA parley TO %s;\nCOMMIT;\n"), pgx.Identifier{m.Role}.Sanitize())
	return script.String()
}

// quoteLiteral quotes text whatever standard_conforming_strings says.
func quoteLiteral(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}

// LoginOf returns the role that a connection URL logs in as, and its password.
func LoginOf(url string) (role, password string, err error) {
	config, err := parseURL(url)
	if err != nil {
		return "", "", err
	}
	return config.ConnConfig.User, config.ConnConfig.Password, nil
}

// Migrate connects to ownerURL, creates or upgrades the schema, and lets role use it. With dryRun it only returns what it would do.
func Migrate(ctx context.Context, ownerURL, namespace, role string, dryRun bool) (Migration, error) {
	return migrate(ctx, ownerURL, sharedSchema, Migration{Namespace: namespace, Role: role}, dryRun)
}

// MigrateWithHistory is Migrate for a database that a queue names in jobs.history or archive_database. Its tables do not change the schema's version.
func MigrateWithHistory(ctx context.Context, ownerURL, namespace, role string, dryRun bool) (Migration, error) {
	return migrate(ctx, ownerURL, sharedSchema, Migration{Namespace: namespace, Role: role, History: true}, dryRun)
}

func migrate(ctx context.Context, ownerURL string, s schema, m Migration, dryRun bool) (Migration, error) {
	conn, err := connect(ctx, ownerURL)
	if err != nil {
		return m, err
	}
	defer func() { _ = conn.Close(ctx) }()
	if err := checkServerVersion(conn); err != nil {
		return m, err
	}
	// The script's COMMIT ends this transaction, and with it the lock that keeps concurrent migrations apart.
	if _, err := conn.Exec(ctx, "BEGIN; SELECT pg_advisory_xact_lock(hashtext('parley.migrate'))"); err != nil {
		return m, err
	}
	wantsHistory := m.History
	var exists bool
	if err := conn.QueryRow(ctx, s.in("SELECT EXISTS (SELECT FROM pg_tables WHERE schemaname = 'parley' AND tablename = 'installation')")).Scan(&exists); err != nil {
		return m, err
	}
	if exists {
		installed, err := describe(ctx, conn, s)
		if m.From = installed.version; err == nil {
			err = installed.checkNamespace(m.Namespace)
		}
		if err == nil && m.History {
			err = conn.QueryRow(ctx, s.in(historyIsIncompleteSQL)).Scan(&m.History)
		}
		if err != nil {
			return m, err
		}
	}
	if dryRun {
		return m, nil
	}
	if _, err := conn.Exec(ctx, m.script(s)); err != nil {
		return m, fmt.Errorf("the migration failed and changed nothing%s: %w", migrationAdvice[sqlState(err)], err)
	}
	if wantsHistory && s == sharedSchema {
		m.Warning, err = slowSearchWarning(ctx, conn)
	}
	return m, err
}

var migrationAdvice = map[string]string{
	"42501": "; it needs a role that owns the schema parley, or may create a schema in the database",
	"55P03": "; another transaction, such as a report or pg_dump, is using the table: try again when it has ended",
	"42704": "; if a pooler's login name is not the role, name the role with --db-role",
}

// installation is the identity of the schema in one database.
type installation struct {
	version           int
	namespace, source string
}

func describe(ctx context.Context, conn *pgx.Conn, s schema) (i installation, err error) {
	err = conn.QueryRow(ctx, s.in("SELECT version, namespace, source FROM parley.describe()")).Scan(&i.version, &i.namespace, &i.source)
	const noSchema, noFunction, noPrivilege = "3F000", "42883", "42501"
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok && (failure.Code == noSchema || failure.Code == noFunction || failure.Code == noPrivilege) {
		err = broker.ErrDatabaseSchema.With("%s", failure.Message).WithHint(": run parley database migrate")
	}
	return i, err
}

func (i installation) check(namespace string) error {
	if i.version < SchemaVersion {
		return broker.ErrDatabaseSchema.With("it has version %d, and this build needs %d", i.version, SchemaVersion).WithHint(": run parley database migrate")
	}
	return i.checkNamespace(namespace)
}

// checkNamespace keeps, for example, a staging host from relaying the outbox of production.
func (i installation) checkNamespace(namespace string) error {
	if i.namespace != namespace {
		return broker.ErrDatabaseSchema.With("it belongs to namespace %q, not %q: give each namespace its own database", i.namespace, namespace)
	}
	return nil
}

// AddressOf returns the host, port and database of a connection string, without its credentials.
func AddressOf(url string) string {
	config, err := pgx.ParseConfig(url)
	if err != nil {
		return "an invalid address"
	}
	return fmt.Sprintf("%s:%d/%s", config.Host, config.Port, config.Database)
}
