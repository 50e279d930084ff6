package cli

import (
	"bytes"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

func TestDemo(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	var out, errs bytes.Buffer
	code := run(t.Context(), []string{"demo"}, &out, &errs, strings.NewReader(""))
	if code != 0 || errs.String() != "" {
		t.Fatalf("exit %d, stderr %q\n%s", code, errs.String(), out.String())
	}
	for _, want := range []string{
		"235 routed", "38 in the dead-letter queue: NoRepository", "After 5 rollbacks, queue inventory is OFF", "attempt=5  outcome=queue_turned_off",
		"error: part shaft-2", "Error 127: Unable to process message.", "with no restart", `"granted":false`, "a DialogTimer at", "checks passed", "parley demo --console",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the story does not tell %q", want)
		}
	}
	if lines := strings.Count(out.String(), "\n"); lines > 48 {
		t.Errorf("the story has %d lines: more than two screens", lines)
	}
}
