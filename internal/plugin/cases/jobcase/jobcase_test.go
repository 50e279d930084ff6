package jobcase

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/plugin/cases"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

func TestABinaryOutcomeIsNamedAsNotRecorded(t *testing.T) {
	history := journal.New("o")
	for _, e := range []journal.Entry{
		{Kind: journal.KindStart},
		{Kind: journal.KindStep, Name: "text"},
		{Kind: journal.KindResolved, Command: 1, Data: []byte("é")},
		{Kind: journal.KindStep, Name: "image"},
		{Kind: journal.KindResolved, Command: 2, Data: []byte("\xff")},
		{Kind: journal.KindAwait, Name: "scan"},
		{Kind: journal.KindSignal, Name: "scan", Text: "k", Data: []byte("\xfe")},
		{Kind: journal.KindResolved, Command: 3, Number: 6},
	} {
		history.Add(e)
	}
	_, gaps := Record("q", &broker.Job{ID: "o", UID: "u", Status: broker.JobCompleted}, history)
	if got := strings.Join(gaps, "; "); strings.Count(got, "not UTF-8") != 2 || !strings.Contains(got, `"image"`) || !strings.Contains(got, `"scan"`) {
		t.Errorf("got %s", got)
	}
}

// The step takes 9 s, which its mock does not. The signal came in time, and must in the case too.
func TestEventsKeepTheirOrderWithDeadlines(t *testing.T) {
	history := journal.New("o")
	for _, e := range []journal.Entry{
		{Kind: journal.KindStart, At: 1000, Data: []byte("{}")},
		{Kind: journal.KindStep, At: 1000, Name: "slow"},
		{Kind: journal.KindResolved, At: 10_000, Command: 1, Data: []byte("not JSON")},
		{Kind: journal.KindAwait, At: 10_000, Name: "go", Number: 15_000},
		{Kind: journal.KindSignal, At: 14_000, Name: "go", Text: "k", Data: []byte("1")},
		{Kind: journal.KindResolved, At: 14_000, Command: 2, Number: 4},
		{Kind: journal.KindAwait, At: 14_000, Name: "late", Number: 20_000},
		{Kind: journal.KindRejected, At: 20_000, Command: 3, Text: abi.RejectTimeout},
		{Kind: journal.KindSignal, At: 21_000, Name: "late", Text: "l"},
		{Kind: journal.KindReturn, At: 21_000, Data: []byte("2")},
	} {
		history.Add(e)
	}
	f, _ := Record("q", &broker.Job{ID: "o", UID: "u", Status: broker.JobCompleted, Result: []byte("2")}, history)
	text, err := cases.Text(struct {
		Mocks []cases.Mock
		Steps []cases.Step
	}{f.Cases[0].Mocks, f.Cases[0].Steps[1:]})
	const want = `mocks: - step: slow result: '"not JSON"' steps: - after: 4.999s signal: name: go body: "1" - after: 14.001s want: status: completed result: "2"`
	if got := strings.Join(strings.Fields(string(text)), " "); err != nil || got != want {
		t.Errorf("got %s, %v", got, err)
	}
}
