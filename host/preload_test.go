package host

import (
	"context"
	"fmt"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

// callOrder records the calls of a plugin's pinned versions and its database.
type callOrder []string

func (*callOrder) Hold(context.Context, string) error { return nil }
func (*callOrder) Withdrawn(string) bool              { return false }

func (c *callOrder) Load(_ context.Context, digest string) (Runner, error) {
	*c = append(*c, "load "+digest)
	return nil, nil
}

func (*callOrder) WaitingForConnection() bool { return false }
func (*callOrder) RefusedConnections() bool   { return false }

func (c *callOrder) Begin(context.Context, *Invocation, string) (Transaction, Result) {
	*c = append(*c, "begin")
	return nil, Result{}
}

func TestAPinnedVersionCompilesBeforeTheTransactionBegins(t *testing.T) {
	t.Parallel()
	for digest, want := range map[string]string{"earlier": "[load earlier begin]", "current": "[begin]"} {
		var calls callOrder
		a := attempts{pinned: &calls, database: &calls}
		unit := &model.Unit{Messages: []broker.Message{{Journal: &broker.JournalHead{Digest: digest}}}}
		a.runInTransaction(t.Context(), &plugin{digest: "current"}, &attemptSlot{inv: Invocation{Unit: unit}, currentName: func() string { return "reader" }})
		if fmt.Sprint(calls) != want {
			t.Errorf("pinned to %s: got %v, want %s", digest, calls, want)
		}
	}
}
