package test

import (
	"context"
	"testing"

	"parley"
	"parley/api"
)

func TestHandleJSONPassesSystemMessagesUndecoded(t *testing.T) {
	t.Parallel()
	c := must(parley.OpenEmbedded(t.Context(), parley.Options{}))
	defer c.Close()
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: `
queues: [{name: web}, {name: stock}]
services: [{name: Web, queue: web}, {name: Stock, queue: stock, contracts: [DEFAULT]}]`})
	parley.HandleJSON(s, "stock", func(_ context.Context, m *parley.Message, n int) error {
		return m.Send("web", parley.Outgoing{Body: []byte{byte(m.Kind), byte(n)}})
	})
	check(s.Start(t.Context()))
	defer s.Shutdown(ctx)

	side := must(c.BeginDialog(ctx, api.BeginDialogRequest{From: "Web", To: "Stock"}))
	must(c.SendOnDialog(ctx, side.ConversationHandle, parley.Outgoing{Body: []byte("7")}))
	if got := string(next(c, "web").Body); got != "S\x07" {
		t.Errorf("the request: %q", got)
	}
	must(c.EndDialog(ctx, api.EndDialogRequest{Handle: side.ConversationHandle}))
	if got := string(next(c, "web").Body); got != "D\x00" {
		t.Errorf("the EndDialog: %q", got)
	}
}
