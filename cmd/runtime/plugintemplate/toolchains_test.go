//go:build sdks

package plugintemplate

import (
	"path/filepath"
	"testing"

	"parley/host/pluginbuild"
)

// TestNewPluginsRun: a new plugin in each language builds as it stands, and its cases hold.
func TestNewPluginsRun(t *testing.T) {
	for _, lang := range Languages() {
		t.Run(lang, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "orders")
			if _, err := New(dir, lang, "orders"); err != nil {
				t.Fatal(err)
			}
			code, err := pluginbuild.Compile(t.Context(), dir)
			if err != nil {
				t.Fatal(err)
			}
			casesHold(t, dir, code)
		})
	}
}

func TestNewWorkflowsRun(t *testing.T) {
	for _, lang := range []string{"go", "typescript"} {
		t.Run(lang, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "orders")
			if _, err := NewWorkflow(dir, lang, "orders"); err != nil {
				t.Fatal(err)
			}
			code, err := pluginbuild.Compile(t.Context(), dir)
			if err != nil {
				t.Fatal(err)
			}
			casesHold(t, dir, code)
		})
	}
}
