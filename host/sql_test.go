package host

import (
	"errors"
	"regexp"
	"testing"

	"parley/internal/model"
)

var (
	allowedStatements = []string{
		"select 1", " \n(SELECT 1) UNION (SELECT 2)", "-- name: Get :one\nUpdate t set a = 1", "/* a /* b */ c */insert into t values (1)",
		"with x as (select 1) select * from x", "rollback to s", "ROLLBACK /**/ WORK TO SAVEPOINT s", "savepoint s", "call p()",
		"set local x = 1", "SET /**/ LOCAL ROLE r", "set constraints all deferred",
	}
	rejectedStatements = []string{
		"COMMIT", "commit and chain", "END", ";commit", "/* select */ commit", "/* /* */ select */ commit", "-- select\rcommit", "\fabort", "rollback",
		"rollback work", "rollback and chain", "rollback -- to\n", "prepare transaction 'x'", "begin", "set x = 1", "set session role r", "set locale = 1", "do $$ $$", "copy t from stdin",
		"create table t ()", "", "/* select", "select\x00commit", "selects", "ſelect 1", "rollback toast",
	}
)

func TestCheckSQL(t *testing.T) {
	for _, text := range allowedStatements {
		if err := model.CheckSQL(text); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
	for _, text := range rejectedStatements {
		if err := model.CheckSQL(text); !errors.Is(err, model.ErrSQLNotAllowed) {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

// FuzzCheckSQL hides COMMIT behind any text that consists of white space and complete line comments.
func FuzzCheckSQL(f *testing.F) {
	for _, text := range append(allowedStatements, "-- select\n", " ;\t") {
		f.Add(text)
	}
	skipped := regexp.MustCompile(`^(?:[ \t\n\r\f;]|--[^\n\r]*[\n\r])*$`)
	f.Fuzz(func(t *testing.T, prefix string) {
		if err := model.CheckSQL(prefix + "commit"); err == nil && skipped.MatchString(prefix) {
			t.Errorf("COMMIT is allowed behind %q", prefix)
		}
	})
}
