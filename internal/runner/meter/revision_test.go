package meter_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"parley/internal/runner/meter"
)

// Hosts cache the output by the key, so another output needs another key.
func TestRevisionNamesTheOutput(t *testing.T) {
	const want = "meter3.2/tables=1048576/names=true/detached 977f4ef6d868d074"
	files, _ := filepath.Glob("testdata/*/*.wasm") // the pattern is valid
	options, sum := meter.Options{DetachPassiveData: true}, sha256.New()
	for _, file := range files {
		wasm, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if module, err := meter.Rewrite(wasm, options); err == nil {
			_ = json.NewEncoder(sum).Encode(module) // a hash takes every write
		}
	}
	if got := fmt.Sprintf("%s %x", options.CacheKey(), sum.Sum(nil)[:8]); got != want {
		t.Errorf("got %q, want %q: raise revision in meter.go unless only the test's modules have changed, and update this test", got, want)
	}
}
