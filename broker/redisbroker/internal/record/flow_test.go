package record

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/internal/model"
)

func TestAFlowKeepsItsStoredForm(t *testing.T) {
	for text, commit := range map[string]model.JournalCommit{
		",,0,0,0,0,0,": {},
		"1000,failed,2,1,3,40,5,a.0.0.0.1.R2.": {
			Wake: time.UnixMilli(1000), Outcome: broker.JobFailed, Heeded: broker.CancelAtOnce, Children: true,
			Signals: 3, Bytes: 40, Pages: 5, Position: "a.0.0.0.1.R2.",
		},
	} {
		if got := Flow(&commit); got != text {
			t.Errorf("stored as %q, want %q", got, text)
		}
		if diff := cmp.Diff(commit, ParseFlow(text)); diff != "" {
			t.Errorf("%q is read as another commit:\n%s", text, diff)
		}
	}
}
