package cases

import (
	"fmt"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func TestRetainedHasTheCommitsOfEarlierSteps(t *testing.T) {
	t.Parallel()
	f, err := Parse("a.yaml", []byte(`cases: [{name: a, steps: [
  {messages: [{conversation_handle: c, body: first}]},
  {messages: [{conversation_handle: c, body: failed}]},
  {messages: [{conversation_handle: c, body: last}]}]}]`))
	if err != nil {
		t.Fatal(err)
	}
	w := newWorld(&f.Cases[0], &Setup{})
	reply := []model.Effect{{Kind: model.EffectSend, Conversation: "c", Message: broker.Outgoing{Body: []byte("reply")}}}
	for i, verdict := range []model.Verdict{model.VerdictCommit, model.VerdictRollback, model.VerdictRelease} {
		if err := w.begin(&f.Cases[0].Steps[i], i == 0); err != nil {
			t.Fatal(err)
		}
		w.settle(&host.Result{Settlement: model.Settlement{Unit: w.unit, Verdict: verdict, Effects: reply}})
	}
	rows, err := w.Retained(t.Context(), "c")
	got := ""
	for _, row := range rows {
		got += fmt.Sprintf("%s=%d ", row.Body, row.RetainedStatus)
	}
	if err != nil || got != "first=0 reply=3 last=1 " {
		t.Errorf("got %s, %v", got, err)
	}
}
