package postgres

import "regexp"

// schema names the PostgreSQL schema with Parley's tables. Only a Fixture has another than sharedSchema.
type schema string

// sharedSchema is the schema parley.
const sharedSchema schema = ""

var schemaName = regexp.MustCompile(`\bparley\b`)

// in returns a statement of this package, rewritten for s. It must contain no text of a user.
func (s schema) in(sql string) string {
	if s == sharedSchema {
		return sql
	}
	return schemaName.ReplaceAllLiteralString(sql, string(s))
}

// lockName keeps the advisory locks of two schemas apart, since those belong to the whole database.
func (s schema) lockName(queue string) string { return string(s) + queue }
