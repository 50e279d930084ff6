package console_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"parley"
	"parley/client"
	"parley/sdk/flow"
	"parley/server/console"
)

func TestAWorkflowLeadsToItsChildrenAndTheirError(t *testing.T) {
	t.Parallel()
	console.CheckJobTree(t, serveImport)
}

// serveImport runs a workflow that stays waiting. Of its 60 children one fails, one waits, and the others complete.
func serveImport(t *testing.T, c *client.Client) {
	host := parley.NewServer(c, parley.ServerOptions{Logger: slog.New(slog.DiscardHandler)})
	host.Handle("reports", parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		for row := range 60 {
			flow.Child[any](w, "row", "rows", row)
		}
		return flow.Signal[any](w, "never", flow.Forever)
	}))
	host.Handle("rows", parley.Workflow(func(w *flow.Workflow, row int) (any, error) {
		switch row {
		case 7:
			return flow.Step(w, "check", func(*flow.Context) (any, error) { return nil, errors.New("<xss> is no address") }, flow.Attempts(1))
		case 8:
			return flow.Signal[any](w, "never", flow.Forever)
		}
		return nil, nil
	}))
	if err := host.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = host.Shutdown(context.Background()) })
}

func TestAJobAndItsConversationLinkToEachOther(t *testing.T) {
	t.Parallel()
	console.CheckJobConversation(t, func(t *testing.T, c *client.Client) {
		const config = "{queues: [{name: warehouse}], services: [{name: Warehouse, queue: warehouse, contracts: [DEFAULT]}]}"
		host := parley.NewServer(c, parley.ServerOptions{Logger: slog.New(slog.DiscardHandler), Config: config})
		host.Handle("reports", parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
			return w.Dialog("stock", "Warehouse", flow.DialogOptions{}).Request("", nil, flow.Forever)
		}))
		if err := host.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = host.Shutdown(context.Background()) })
	})
}
