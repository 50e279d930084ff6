package cli

import (
	"strings"
	"testing"
)

func TestTheManualIsPrintedWithoutItsChecks(t *testing.T) {
	t.Parallel()
	for name, kept := range map[string]string{"first-plugin": "| Hello, Ada!", "limits": "| Forwarding hops | 4 | Dead-lettered |\n"} {
		if text := offline(t).table("docs", name); strings.Contains(text, "<!--") || !strings.Contains(text, kept) {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}
