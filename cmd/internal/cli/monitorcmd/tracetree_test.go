package monitorcmd

import (
	"strings"
	"testing"

	"parley/api"
)

func TestBranchesJoinWhatIsBelowTheSame(t *testing.T) {
	var lines []api.TraceStep
	for _, depth := range []int{0, 1, 2, 2, 1, 2, 0} {
		lines = append(lines, api.TraceStep{Depth: depth})
	}
	var got []string
	for i := range lines {
		got = append(got, branch(lines, i)+"x")
	}
	want := []string{"x", "├─ x", "│  ├─ x", "│  └─ x", "└─ x", "   └─ x", "x"}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("tree:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
