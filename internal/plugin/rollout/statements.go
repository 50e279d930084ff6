package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/internal/model"
)

// recordedStatement is an SQL statement of the real attempt, with its answer.
type recordedStatement struct {
	model.SQLStatement
	result   *model.SQLResult
	err      error
	replayed bool
}

// sqlRecorder runs statements in the real transaction and keeps their answers.
type sqlRecorder struct {
	*recording
	live model.SQL
}

// Query implements model.SQL.
func (r sqlRecorder) Query(ctx context.Context, s *model.SQLStatement) (*model.SQLResult, error) {
	result, err := r.live.Query(ctx, s)
	if r.bytes.Add(statementSize(s, result)) <= maxRecorded {
		r.statements = append(r.statements, &recordedStatement{SQLStatement: model.SQLStatement{Text: s.Text, Params: s.Params}, result: result, err: err})
	}
	return result, err
}

func statementSize(s *model.SQLStatement, result *model.SQLResult) int64 {
	const perValue = 24 // its slice header
	size := len(s.Text)
	for _, p := range s.Params {
		size += len(p.Data) + perValue
	}
	for i := 0; result != nil && i < len(result.Rows); i++ {
		for _, value := range result.Rows[i] {
			size += len(value) + perValue
		}
	}
	return int64(size)
}

// sqlPlayer answers a shadow's statements from the record. A shadow never reaches the database.
type sqlPlayer struct{ *recording }

// Query implements model.SQL. It matches by text, and prefers a record with the same parameters.
func (p sqlPlayer) Query(_ context.Context, s *model.SQLStatement) (*model.SQLResult, error) {
	sameText := func(r *recordedStatement) bool { return !r.replayed && r.Text == s.Text }
	i := slices.IndexFunc(p.statements, func(r *recordedStatement) bool { return sameText(r) && slices.EqualFunc(r.Params, s.Params, sameValue) })
	if i < 0 {
		if i = slices.IndexFunc(p.statements, sameText); i < 0 {
			p.stopped = "sql"
			return nil, errors.New("the running version ran no such statement")
		}
		p.found.add(fmt.Sprintf("sql[%d].params", i))
	}
	p.statements[i].replayed = true
	return p.statements[i].result, p.statements[i].err
}

func sameValue(a, b model.SQLValue) bool {
	return (a.Data == nil) == (b.Data == nil) && slices.Equal(a.Data, b.Data)
}
