package cli

import (
	"strings"
	"testing"
)

func TestTheManualIsPrintedWithoutItsChecks(t *testing.T) {
	t.Parallel()
	for name, kept := range map[string]string{"first-plugin": "| Hello, Ada!", "limits": "| Forwarding hops | 4 | Dead-lettered |\n"} {
		if text, err := manualPage(name); err != nil || strings.Contains(text, "<!--") || !strings.Contains(text, kept) {
			t.Errorf("%s: %v\n%s", name, err, text)
		}
	}
}
