package guest

import (
	"context"
	"errors"
	"testing"

	"parley/internal/model"
)

type emptyDatabase struct{}

func (emptyDatabase) Query(context.Context, *model.SQLStatement) (*model.SQLResult, error) {
	return &model.SQLResult{}, nil
}

func TestStatementsCountAsHostCalls(t *testing.T) {
	const limit, statement = 3, "SELECT 1"
	inv := dialogInvocation()
	inv.SQL = emptyDatabase{}
	p := newProxy(t, Options{Limits: Limits{HostCalls: limit}}, inv)
	p.put(0, statement)
	for call := 1; call <= limit+1; call++ {
		_, err := p.in.module.ExportedFunction("sql_run").Call(&p.in.call, 0, uint64(len(statement)), 0, 0)
		if (call <= limit && err != nil) || (call > limit && !errors.Is(err, errHostCalls)) {
			t.Fatalf("statement %d with a limit of %d host calls: got the error %v", call, limit, err)
		}
	}
}
