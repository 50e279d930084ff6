package postgres

import (
	"context"
	"errors"
	"strings"
	"testing"

	"parley/internal/model"
	"parley/internal/testkit/tier"
)

func TestRowsBeyondTheFirstMiBOverflow(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	tx, overflowed := r.receive(1).claim().tx, 0
	statement := &model.SQLStatement{Text: "SELECT repeat('x', 600000) FROM generate_series(1, 10)", Overflow: func(_ context.Context, row [][]byte) error {
		if overflowed += len(row[0]); overflowed > 8*600_000 {
			return errors.New("no room")
		}
		return nil
	}}
	if result := must(tx.Query(t.Context(), statement)); len(result.Rows) != 2 || overflowed != 8*600_000 || result.Count != 10 {
		t.Errorf("of %d rows, %d were returned and %d bytes overflowed", result.Count, len(result.Rows), overflowed)
	}
	if _, err := tx.Query(t.Context(), statement); !errors.Is(err, ErrResultTooLarge) || !strings.Contains(err.Error(), "no room") {
		t.Errorf("got %v", err)
	}
}
