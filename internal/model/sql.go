package model

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// SQL runs a handler's statements in the transaction of its attempt.
type SQL interface {
	// Query runs one statement and returns its whole result. An *SQLError goes to the handler; any other error ends the attempt.
	Query(ctx context.Context, s *SQLStatement) (*SQLResult, error)
}

// SQLStatement is one statement with the values of $1, $2 and so on.
type SQLStatement struct {
	Text   string
	Params []SQLValue
	Redact func(string) string // removes the plugin's secrets from Text before it is traced; may be nil
	Span   int                 // for its SQLCall
	// Overflow, if set, lifts SQLPageBytes: it gets the rows after the first MiB, which the result then lacks. It must copy them. An error ends the attempt.
	Overflow func(ctx context.Context, row [][]byte) error
}

// SQLValue is a parameter in PostgreSQL's text form. A nil Data is NULL.
type SQLValue struct {
	Data []byte
	Raw  bool // Data is bytes: a bytea parameter gets them as they are, and any other reads them as text
	// Variants replace Data if the parameter has one of these types. The keys are type OIDs.
	Variants map[uint32][]byte
}

// SQLResult is the result of a statement. Values are in PostgreSQL's text form, and nil is NULL.
type SQLResult struct {
	Columns []SQLColumn
	Rows    [][][]byte
	Count   int64 // rows returned or affected
}

// SQLColumn describes one column of a result.
type SQLColumn struct {
	Name string
	Type uint32 // PostgreSQL's type OID
}

// SQLPageBytes is the limit on the bytes of a result without SQLStatement.Overflow.
const SQLPageBytes = 4 << 20

// MaxSQLRow is the limit on the bytes of one row of a plugin's result, and of one statement with its parameters.
const MaxSQLRow = 64 << 20

// SQLError is a statement that the database rejected, or did not answer.
type SQLError struct {
	State string // the five characters of its SQLSTATE
	Text  string
}

// Error implements error.
func (e *SQLError) Error() string { return e.Text + " (SQLSTATE " + e.State + ")" }

// SQLCall describes a statement for tracing. It has no parameter values.
type SQLCall struct {
	Database, Text string
	State          string // SQLSTATE of its error; "" if it succeeded
	Start, End     time.Time
	Span           int // the GuestSpan that was active, from 1; 0: none
}

// ErrSQLNotAllowed is the error for a statement that a handler may not run.
var ErrSQLNotAllowed = errors.New("the statement is not allowed")

// allowedSQL are the first words of the statements that cannot end a transaction. The extended query protocol allows only one statement
// in a text, and PostgreSQL rejects a COMMIT inside a procedure that is called in a transaction.
var allowedSQL = []string{"SELECT", "INSERT", "UPDATE", "DELETE", "MERGE", "WITH", "VALUES", "TABLE", "CALL", "LOCK", "SAVEPOINT", "RELEASE"}

// CheckSQL returns ErrSQLNotAllowed for a statement that could end the attempt's transaction or change the schema.
func CheckSQL(text string) error {
	if strings.IndexByte(text, 0) >= 0 {
		return fmt.Errorf("%w: it contains a NUL byte; pass such values as parameters", ErrSQLNotAllowed)
	}
	verb, rest := nextSQLWord(text)
	if slices.Contains(allowedSQL, verb) {
		return nil
	}
	if word, _ := nextSQLWord(rest); verb == "SET" && (word == "LOCAL" || word == "CONSTRAINTS") {
		return nil
	}
	if verb == "ROLLBACK" {
		word, rest := nextSQLWord(rest)
		if word == "WORK" || word == "TRANSACTION" {
			word, _ = nextSQLWord(rest)
		}
		if word == "TO" {
			return nil
		}
	}
	return fmt.Errorf("%w: it begins with %.20q; Parley commits when the handler succeeds, and allows only %s, ROLLBACK TO, SET LOCAL and SET CONSTRAINTS",
		ErrSQLNotAllowed, verb, strings.Join(allowedSQL, ", "))
}

// SQLVerb returns the first word of a statement in upper case, such as SELECT.
func SQLVerb(text string) string {
	verb, _ := nextSQLWord(text)
	return verb
}

// nextSQLWord skips white space, comments, semicolons and opening parentheses as PostgreSQL's scanner does.
func nextSQLWord(text string) (word, rest string) {
	for {
		text = strings.TrimLeft(text, " \t\n\r\f\v;(")
		switch {
		case strings.HasPrefix(text, "--"):
			text = strings.TrimLeftFunc(text, func(r rune) bool { return r != '\n' && r != '\r' })
		case strings.HasPrefix(text, "/*"):
			text = afterSQLComment(text)
		default:
			end := 0
			for end < len(text) && isSQLWordByte(text[end]) {
				end++
			}
			return strings.Map(asciiUpper, text[:end]), text[end:]
		}
	}
}

// afterSQLComment returns what follows the block comment at the start of text. Such comments nest.
func afterSQLComment(text string) string {
	for depth := 0; len(text) >= 2; {
		switch text[:2] {
		case "/*":
			depth, text = depth+1, text[2:]
		case "*/":
			if depth, text = depth-1, text[2:]; depth == 0 {
				return text
			}
		default:
			text = text[1:]
		}
	}
	return ""
}

func isSQLWordByte(b byte) bool {
	return b >= 0x80 || b == '_' || b == '$' || '0' <= b && b <= '9' || 'a' <= b|0x20 && b|0x20 <= 'z'
}

func asciiUpper(r rune) rune {
	if 'a' <= r && r <= 'z' {
		return r - 'a' + 'A'
	}
	return r
}
