//go:build sdks

package sdks

import (
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
)

// echoDatabase answers with its three parameters as one row and a second row of its own, or fails.
type echoDatabase struct{}

func (echoDatabase) Query(_ context.Context, s *model.SQLStatement) (*model.SQLResult, error) {
	if s.Text != "SELECT $1, $2, $3" {
		return nil, &model.SQLError{State: "42601", Text: "syntax error"}
	}
	return &model.SQLResult{
		Columns: []model.SQLColumn{{Name: "a", Type: 25}, {Name: "b", Type: 25}, {Name: "c", Type: 25}}, Count: 2,
		Rows: [][][]byte{{s.Params[0].Data, s.Params[1].Data, s.Params[2].Data}, {nil, []byte(strings.Repeat("x", 5000)), []byte("z")}},
	}, nil
}

// TestSQL: text, NULL and the empty text stay apart in both directions, and errors have the same outcome in every language.
func TestSQL(t *testing.T) {
	each(t, func(t *testing.T, l *language, wasm []byte) {
		if l.command {
			return
		}
		p := load(t, wasm, guest.Options{Capabilities: []guest.Capability{guest.ToDatabase + "shop"}})
		query := func(statement string, db model.SQL) model.Settlement {
			unit := &model.Unit{ID: 1, Messages: []broker.Message{plain("query", statement)}}
			return p.Run(t.Context(), &host.Invocation{Queue: "orders", Unit: unit, Attempt: 1, Effects: shop{}, SQL: db}).Settlement
		}
		s := query("SELECT $1, $2, $3", echoDatabase{})
		var got []string
		for _, e := range s.Effects {
			got = append(got, string(e.Message.Body))
		}
		if diff := cmp.Diff([]string{"23", "é", "null", "", "null", strings.Repeat("x", 5000), "z"}, got); diff != "" {
			t.Errorf("%s\n%s", s.FailText, diff)
		}
		for statement, want := range map[string]string{"SELECT (": "syntax error (SQLSTATE 42601)", "END": "not allowed"} {
			if s := query(statement, echoDatabase{}); s.Verdict != model.VerdictRollback || !strings.Contains(s.FailText, want) {
				t.Errorf("%s: got verdict %d, %q", statement, s.Verdict, s.FailText)
			}
		}
		if s := query("SELECT 1", nil); s.FailReason != model.ReasonCapabilityDenied {
			t.Errorf("without a database: %s, %s", s.FailReason, s.FailText)
		}
	})
}
