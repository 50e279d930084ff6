package broker

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// TestSystemReasonKnowsAll: each constant of a reason is one of them.
func TestSystemReasonKnowsAll(t *testing.T) {
	var text []byte
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, source...)
	}
	found := regexp.MustCompile(`(?m)^(?:\t|const )Reason\w+ += "([^"]+)"`).FindAllStringSubmatch(string(text), -1)
	if len(found) != len(systemReasons) {
		t.Errorf("the files have %d reasons, systemReasons %d", len(found), len(systemReasons))
	}
	for _, f := range found {
		if !SystemReason(f[1]) {
			t.Errorf("%s is none of systemReasons", f[1])
		}
	}
	if SystemReason("NoPrice") {
		t.Error("a reason of a handler is none of the system")
	}
}
