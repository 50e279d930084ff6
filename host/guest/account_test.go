package guest

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/sdk/abi"
)

// overflowing answers every statement with its rows.
type overflowing [][][]byte

func (rows overflowing) Query(ctx context.Context, s *model.SQLStatement) (*model.SQLResult, error) {
	for _, row := range rows {
		if err := s.Overflow(ctx, row); err != nil {
			return nil, err
		}
	}
	return &model.SQLResult{}, nil
}

func TestALargeResultIsKeptWholeAndCounted(t *testing.T) {
	row := [][]byte{bytes.Repeat([]byte("abc"), 33_333), nil, {}}
	rows, inv, b := slices.Repeat(overflowing{row}, 60), dialogInvocation(), budgetFor(100<<20)
	inv.SQL = rows
	p := newProxy(t, Options{Budget: b, Limits: Limits{Memory: 16 << 20}}, inv)
	before := b.linear.Load()
	p.put(0, "TABLE t")
	for range 2 { // the second reuses the memory of the first
		p.call("sql_run", 0, 7, 0, 0)
	}
	outcome := &p.in.sqlOutcome
	if !bytes.Equal(slices.Concat(outcome.head, slices.Concat(outcome.rest...)), encodeResult(&model.SQLResult{Rows: rows})) {
		t.Error("the result has changed")
	}
	if held := b.linear.Load() - before; held != 6<<20 {
		t.Errorf("the budget has %d bytes for it", held)
	}
	_, err := rows.Query(t.Context(), &model.SQLStatement{Overflow: p.in.backgroundAccount().keepRow})
	if err == nil || !strings.Contains(err.Error(), "limits: {memory: 32MiB}") {
		t.Errorf("twice as many rows: %v", err)
	}
}

func TestDefaultSizesFitTheBudget(t *testing.T) {
	for budget, want := range map[int64][2]int64{64: {64, 64}, 512: {256, 128}, 4096: {512, 256}} {
		limits := load(t, wat(t, "empty"), Options{Budget: NewBudget(budget << 20)}).Info().Limits
		if got := [2]int64{limits.Memory >> 20, limits.TmpBytes >> 20}; got != want {
			t.Errorf("within %d MiB: got %v, want %v", budget, got, want)
		}
	}
}

func TestAnErrorForASizeGetsItsFigures(t *testing.T) {
	in := newProxy(t, Options{}, dialogInvocation()).in
	in.refused("job_result", abi.Errno(in.refuse(broker.ErrJobDataSize.With("the result has 9 bytes"))))
	s := model.Settlement{FailText: abi.ErrTooLarge.Error()}
	if in.nameExceededLimit(&s); !strings.Contains(s.FailText, "the result has 9 bytes") {
		t.Errorf("got %q", s.FailText)
	}
}
