package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// lacksTextIndexSQL is true if the job history has no text index, and nobody has turned that off.
const lacksTextIndexSQL = `to_regclass('parley.job_history') IS NOT NULL AND to_regclass('parley.job_history_by_text') IS NULL AND
	obj_description(to_regclass('parley.job_history'), 'pg_class') IS DISTINCT FROM 'no text index'`

// historyIsIncompleteSQL is also true if pg_trgm was created after the tables.
const historyIsIncompleteSQL = `SELECT to_regclass('parley.job_history_keep') IS NULL OR to_regclass('parley.archived_messages') IS NULL OR ` +
	`to_regproc('parley.history_archive_forget') IS NULL OR ` + lacksTextIndexSQL +
	` AND EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_trgm')`

// slowSearchWarning returns "" unless the job history lacks a text index that it should have.
func slowSearchWarning(ctx context.Context, conn *pgx.Conn) (string, error) {
	var lacksIndex bool
	if err := conn.QueryRow(ctx, "SELECT "+lacksTextIndexSQL).Scan(&lacksIndex); !lacksIndex {
		return "", err
	}
	return "searches of the job history read every row and may time out: " +
		"have a superuser run CREATE EXTENSION pg_trgm in the database, then run parley database migrate again", nil
}

// TextIndexSQL returns the script that creates or drops the text index of a job history. Later migrations keep that choice.
func TextIndexSQL(on bool) string {
	const begin = "BEGIN;\nSET LOCAL lock_timeout = '2s';\n" // while it waits for a lock, hosts wait behind it
	if on {
		return begin + "COMMENT ON TABLE parley.job_history IS NULL;\n\n" + historySchema + "COMMIT;\n"
	}
	return begin + "COMMENT ON TABLE parley.job_history IS 'no text index';\nDROP INDEX IF EXISTS parley.job_history_by_text;\nCOMMIT;\n"
}

// SetTextIndex runs TextIndexSQL after MigrateWithHistory, and returns what is then Migration.Warning.
func SetTextIndex(ctx context.Context, ownerURL string, on bool) (warning string, err error) {
	conn, err := connect(ctx, ownerURL)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close(ctx) }()
	if _, err := conn.Exec(ctx, TextIndexSQL(on)); err != nil {
		return "", fmt.Errorf("the text index is unchanged%s: %w", migrationAdvice[sqlState(err)], err)
	}
	return slowSearchWarning(ctx, conn)
}
