package cli

import (
	"testing"
	"time"

	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

func TestADialogIsFoundByItsGroup(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(dialogEntities)
	const name = "Order 17|ü"
	begin := func(group string) string {
		return s.must("dialog", "begin", "--from", "//shop/Web", "--to", "//shop/Inventory", "--group", group).object(t)["conversation_handle"].(string)
	}
	begin("order 17|ü")
	handle := begin(name)
	if got := s.names("conversation_handle", "dialog", "list", "--group", name); got != handle {
		t.Errorf("the group has %s, want %s", got, handle)
	}
	wantContains(t, s.table("dialog", "list"), name)

	s.must("dialog", "send", handle, "--body", "question")
	s.must("dialog", "send", receiveAll(s, "inventory", 1)[0]["conversation_handle"].(string), "--body", "answer")
	c, err := client.Open(t.Context(), client.Options{URL: s.redis, Namespace: s.ns})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	held := s.must("dialog", "receive", "web", "--group", name, "--wait", "5s", "--rollback").lines(t)
	if len(held) != 1 || held[0]["conversation_group_id"] != name {
		t.Fatalf("received %v", held)
	}
	got, err := inclient.Store(c).Receive(t.Context(), "web", model.ReceiveOptions{Group: name, Max: 1, Wait: time.Minute})
	if err != nil || len(got) != 1 {
		t.Fatal(got, err)
	}
	commit := model.Settlement{Verdict: model.VerdictCommit, Unit: got[0].Unit, Effects: []model.Effect{{Kind: model.EffectPutState, Key: "total", Value: []byte("40")}}}
	if _, err := inclient.Store(c).Settle(t.Context(), "web", got[0].Token, commit); err != nil {
		t.Fatal(err)
	}
	wantContains(t, s.table("dialog", "show", handle), "total = ")
	s.must("audit")
}
