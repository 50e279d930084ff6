package cases

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"parley/host"
	"parley/internal/model"
)

// Statement is an SQL statement that a step expects, with its answer. Values are in PostgreSQL's text form, and null is NULL.
type Statement struct {
	Text    string      `yaml:"text"`              // runs of white space count as one
	Params  []*string   `yaml:"params,omitempty"`  // nil: any
	Columns []string    `yaml:"columns,omitempty"` // NAME, or NAME::TYPE
	Rows    [][]*string `yaml:"rows,omitempty"`
	Count   int         `yaml:"count,omitempty"` // of affected rows, if it returns none
	Error   string      `yaml:"error,omitempty"` // in place of a result: a SQLSTATE, and optionally a message
}

// columnTypes are the OIDs of the types that an SDK converts. Any other value is text to it.
var columnTypes = map[string]uint32{
	"": 25, "text": 25, "bool": 16, "bytea": 17, "bigint": 20, "int": 23, "float": 701, "date": 1082, "timestamp": 1114, "timestamptz": 1184,
	"numeric": 1700, "uuid": 2950, "json": 114, "jsonb": 3802,
}

const sqlStateLength = 5

func (s *Statement) check() error {
	state, _, _ := strings.Cut(s.Error, " ")
	switch {
	case strings.TrimSpace(s.Text) == "":
		return errors.New("text is missing: write the statement, or its beginning followed by …")
	case s.Error != "" && len(state) != sqlStateLength:
		return fmt.Errorf("error must begin with a SQLSTATE of five characters, as in \"23505 duplicate key\", not %q", state)
	case s.Error != "" && (len(s.Columns) > 0 || s.Count != 0):
		return errors.New("the statement has an error and a result; remove one of them")
	case s.Count < 0:
		return errors.New("count must not be negative")
	}
	for _, column := range s.Columns {
		if _, kind, _ := strings.Cut(column, "::"); columnTypes[kind] == 0 {
			return fmt.Errorf("the column %s has an unknown type; use text, bool, bytea, bigint, int, float, numeric, date, timestamp, timestamptz, uuid, json or jsonb", column)
		}
	}
	for _, row := range s.Rows {
		if len(row) != len(s.Columns) {
			return fmt.Errorf("a row has %d values, but columns names %d", len(row), len(s.Columns))
		}
	}
	return nil
}

func (s *Statement) answer() (*model.SQLResult, error) {
	if s.Error != "" {
		state, text, _ := strings.Cut(s.Error, " ")
		return nil, &model.SQLError{State: state, Text: text}
	}
	result := &model.SQLResult{Count: int64(max(s.Count, len(s.Rows)))}
	for _, column := range s.Columns {
		name, kind, _ := strings.Cut(column, "::")
		result.Columns = append(result.Columns, model.SQLColumn{Name: name, Type: columnTypes[kind]})
	}
	for _, row := range s.Rows {
		values := make([][]byte, len(row))
		for i, value := range row {
			if value != nil {
				values[i] = append([]byte{}, *value...)
			}
		}
		result.Rows = append(result.Rows, values)
	}
	return result, nil
}

// Database runs the statements of one case on a real server, in place of the answers that its steps list.
type Database interface {
	model.SQL
	// EndStep keeps the step's changes for the later steps if res is a commit. It makes res a rollback if a host could not have committed.
	EndStep(ctx context.Context, res *host.Result) error
	// Close discards all changes.
	Close(ctx context.Context)
}

// scriptedSQL answers the statements of one step, and compares them with those that it lists.
type scriptedSQL struct {
	comparison
	statements []Statement
	ran        map[int]bool
	stopped    bool // an unlisted statement stopped the handler
}

func squeeze(text string) string { return strings.Join(strings.Fields(text), " ") }

// Query implements model.SQL. Each listed statement answers once, in the order of the list.
func (d *scriptedSQL) Query(_ context.Context, got *model.SQLStatement) (*model.SQLResult, error) {
	text := squeeze(got.Text)
	for i := range d.statements {
		if s := &d.statements[i]; !d.ran[i] && matches(squeeze(s.Text), text) {
			d.ran[i] = true
			d.compareParams(i, got.Params)
			return s.answer()
		}
	}
	d.stopped = true
	d.differ("sql", "only the statements that the step lists under sql", text)
	return nil, fmt.Errorf("the step does not list the statement %s", text)
}

func (d *scriptedSQL) compareParams(i int, got []model.SQLValue) {
	want := d.statements[i].Params
	for j := 0; want != nil && j < max(len(want), len(got)); j++ {
		wantText, gotText := nothing, nothing
		if j < len(want) {
			if wantText = "null"; want[j] != nil {
				wantText = strconv.Quote(*want[j])
			}
		}
		if j < len(got) {
			if gotText = "null"; got[j].Data != nil {
				gotText = strconv.Quote(string(got[j].Data))
			}
		}
		bothValues := j < min(len(want), len(got)) && want[j] != nil && got[j].Data != nil
		if wantText != gotText && (!bothValues || !matches(*want[j], string(got[j].Data))) {
			d.differ(fmt.Sprintf("sql[%d].params[%d]", i, j), wantText, gotText, i, "params")
		}
	}
}

// differences returns how the statements differed, including those that never ran.
func (d *scriptedSQL) differences() []Difference {
	for i := range d.statements {
		if !d.ran[i] && !d.stopped {
			d.differ(fmt.Sprintf("sql[%d]", i), squeeze(d.statements[i].Text), nothing, i)
		}
	}
	return d.found
}
