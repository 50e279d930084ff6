package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// countingDatabase answers each statement with how many it has run.
type countingDatabase struct{ ran int64 }

func (d *countingDatabase) Query(context.Context, *model.SQLStatement) (*model.SQLResult, error) {
	d.ran++
	return &model.SQLResult{Count: d.ran}, nil
}

// querier runs the statements "TEXT PARAMETER" and sends on their counts.
func querier(statements ...string) *fake {
	return &fake{handle: func(inv *host.Invocation) (s model.Settlement) {
		for _, statement := range statements {
			text, param, _ := strings.Cut(statement, " ")
			result, err := inv.SQL.Query(context.Background(), &model.SQLStatement{Text: text, Params: []model.SQLValue{{Data: []byte(param)}}})
			if err != nil {
				return breaks(inv)
			}
			s.Effects = append(s.Effects, model.Effect{Kind: model.EffectSendTo, Message: broker.Outgoing{Body: fmt.Append(nil, result.Count)}})
		}
		return s
	}}
}

func TestAShadowGetsRecordedResultsAndNeverReachesTheDatabase(t *testing.T) {
	for _, c := range []struct {
		current, shadow []string
		want            string
	}{
		{[]string{"SELECT a", "UPDATE a", "UPDATE b"}, []string{"SELECT a", "UPDATE a", "UPDATE b"}, "1 []"},
		{[]string{"SELECT a", "UPDATE a"}, []string{"SELECT a", "UPDATE b"}, "1 [sql[1].params]"},
		{[]string{"UPDATE a"}, []string{"DELETE a"}, "1 [sql]"},
		{[]string{"SELECT a", "UPDATE a"}, []string{"SELECT a"}, "1 [effects sql]"},
		{[]string{"UPDATE " + strings.Repeat("x", maxRecorded)}, []string{"UPDATE a"}, "0 []"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, inv, db := NewShadow(querier(c.current...), querier(c.shadow...)), live(), &countingDatabase{}
			go s.Rehearse(t.Context())
			inv.SQL = db
			s.Run(t.Context(), inv)
			synctest.Wait()
			counts := s.Take()
			if got := fmt.Sprint(counts.Compared, slices.Sorted(maps.Keys(counts.Differences))); got != c.want || int(db.ran) != len(c.current) {
				t.Errorf("%q: got %s after %d statements, want %s", c.shadow, got, db.ran, c.want)
			}
		})
	}
}
