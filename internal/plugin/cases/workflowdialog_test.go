package cases

import (
	"strings"
	"testing"

	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

const dialogCases = `cases:
  - name: reply
    steps:
      - messages: [{body: lamp}]
        want:
          waits_for: a reply on dialog "stock"
          effects:
            - {effect: dialog_begin, conversation_handle: stock, far_service: Warehouse, contract: Stock, lifetime: 1h}
            - {effect: dialog_send, conversation_handle: stock, message_type: reserve, body: lamp}
      - after: 59m
        reply: {dialog: stock, message_type: //an answer, body: ok}
        want:
          result: '"//an answer ok"'
          effects: [{effect: dialog_end, conversation_handle: stock}]
          timeline: [send stock completed, receive stock completed]
  - name: error
    steps:
      - messages: [{body: lamp}]
      - reply: {dialog: stock, error_code: 127, description: poison}
        want: {status: failed, last_error: 'dialog "stock" failed with error 127: poison', effects: []}
  - name: end
    steps:
      - messages: [{body: lamp}]
      - {reply: {dialog: stock, end: true}, want: {status: failed, last_error: 'dialog "stock": it has ended'}}
  - name: lifetime
    steps:
      - messages: [{body: lamp}]
      - {after: 3h, want: {status: failed, last_error: 'dialog "stock" failed with error -8489…'}}
  - name: cancel
    steps:
      - messages: [{message_id: o, body: lamp}]
      - cancel: true
        want: {effects: [{effect: dialog_end_error, conversation_handle: stock, error_code: 129, description: job o was cancelled}]}
  - name: misspelt
    steps:
      - messages: [{body: lamp}]
      - reply: {dialog: stok}
`

const deniedDialogCase = `cases:
  - name: no grant
    steps:
      - {messages: [{body: lamp}], want: {outcome: dead_lettered, description: CapabilityDenied…}}
      - reply: {dialog: stok}
`

func TestCasesOfAWorkflowWithADialog(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for text, isConfined := range map[string]bool{dialogCases: false, deniedDialogCase: true} {
		options := func(*config.Plugin) (guest.Options, error) { return guest.Options{Confined: isConfined}, nil }
		r, err := Open(compiled.Plugin(t, "testdata/dialog"), compiled.Dir(), options)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close() })
		f, err := Parse("w.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		err = r.Each(t.Context(), f, func(string) bool { return true }, func(res *Result) {
			for _, d := range res.Differences {
				t.Errorf("%s: %s: want %s, got %s", res.Case.Name, d.Field, d.Want, d.Got)
			}
		})
		if err == nil || !strings.Contains(err.Error(), `no open dialog named "stok"`) {
			t.Errorf("the last case: %v", err)
		}
	}
}
