package cli

import (
	"regexp"
	"strings"
	"testing"

	"parley/cmd/internal/cli/cmdutil"
)

const jsonDialog = `
message_types: [{name: //t/J, validation: well_formed_json}]
contracts: [{name: //t/C, messages: {//t/J: any}}]
queues: [{name: web}, {name: shop}]
services: [{name: //t/Web, queue: web, contracts: [//t/C]}, {name: //t/Shop, queue: shop, contracts: [//t/C]}]
`

// TestStatesReadRight: each command shows the same state of a message and of its queue.
func TestStatesReadRight(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(jsonDialog)
	near := s.must(words("dialog begin --from //t/Web --to //t/Shop --contract //t/C")...).object(t)["conversation_handle"].(string)
	for _, body := range []string{`{"qty":1}`, `{"qty":2}`} {
		s.must("dialog", "send", near, "--type", "//t/J", "--body", body)
	}
	shop := s.text("peek", "shop")
	shows(t, shop, `(?m)  \{"qty":1\}$`)
	if strings.Contains(shop, "binary") {
		t.Errorf("JSON is told as binary:\n%s", shop)
	}
	taken := s.must("receive", "shop", "--settle", "none").object(t)
	me := regexp.QuoteMeta(cmdutil.CallerName())
	shows(t, s.text("peek", "shop"), `(?m)^1 +locked .* client `+me+`, since \S.*, until \S`, `(?m)^2 +ready .* its group, held by `+me)
	m := s.must("peek", "shop").lines(t)
	if h := m[0]["held_by"].(map[string]any); h["name"] != cmdutil.CallerName() || h["until"] != taken["locked_until"] || h["since"] == nil {
		t.Errorf("peek: held by %v", h)
	}
	s.must("settle", "shop", taken["lock_token"].(string), "complete")
	if m := s.must("peek", "shop").lines(t); m[0]["held_by"] != nil {
		t.Errorf("peek: %v", m[0])
	}

	before := s.must("dialog", "show", near).object(t)
	id := before["conversation_id"].(string)
	if before["next_send"] != 2.0 || s.must("dialog", "show", id).object(t)["conversation_handle"] != near {
		t.Errorf("by its id %s: %v", id, before)
	}
	s.must("dialog", "end", near)
	ended := s.must("dialog", "show", id).object(t)
	if ended["state"] != "DO" || ended["next_send"] != nil || ended["next_receive"] != nil {
		t.Errorf("ended: %v", ended)
	}
	if text := s.text("dialog", "show", id); strings.Count(text, "sent, received") != 1 {
		t.Errorf("a side that has ended counts nothing:\n%s", text)
	}
	s.must("dialog", "end", taken["conversation_handle"].(string))
	if left := s.must("dialog", "show", id).object(t); left["state"] != "CD" || left["far_side"] != nil {
		t.Errorf("when the initiator is gone: %v", left)
	}
	s.refused(4, []string{"dialog", "show", "00000000-0000-4000-8000-000000000001"}, "neither side of")
}
