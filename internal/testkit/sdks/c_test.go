//go:build sdks

package sdks

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/plugin/pluginbuild"
)

// compileC makes a plugin of the SDK for C and a handler's text.
func compileC(t *testing.T, text string) ([]byte, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../../sdk/c")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "main.c"), []byte("#include \"parley.h\"\n"+text+"\nPARLEY_HANDLER(handle)\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return pluginbuild.Compile(t.Context(), dir)
}

// TestTextInCIsALiteral: of a pointer the macro would take the size, and send four bytes less one.
func TestTextInCIsALiteral(t *testing.T) {
	const handler = "static int32_t handle(void) { const char *text = \"a long text\"; (void)text; parley_log(0, PARLEY_TEXT(%)); return 0; }"
	if _, err := compileC(t, strings.Replace(handler, "%", `u8"größe"`, 1)); err != nil {
		t.Errorf("a literal: %v", err)
	}
	if _, err := compileC(t, strings.Replace(handler, "%", "text", 1)); err == nil || !strings.Contains(err.Error(), "main.c:2") {
		t.Errorf("a pointer: got %v", err)
	}
}
