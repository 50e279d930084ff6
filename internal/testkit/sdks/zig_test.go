//go:build sdks

package sdks

import (
	"os"
	"path/filepath"
	"testing"

	"parley/host/guest"
	"parley/internal/plugin/pluginbuild"
)

// TestErrorsOfAHandlerInZigHaveAName: those of the SDK are the same values, whoever returns them.
func TestErrorsOfAHandlerInZigHaveAName(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../../sdk/zig")); err != nil {
		t.Fatal(err)
	}
	const text = `const parley = @import("parley.zig");

export fn parley_handle() i32 {
    return parley.run(handle);
}

fn handle() !void {
    _ = try parley.stateGet("none");
    parley.queueSend("nowhere", "", "", "", "", "", 0, 0) catch {};
    return error.NotFound;
}
`
	if err := os.WriteFile(filepath.Join(dir, "main.zig"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	wasm, err := pluginbuild.Compile(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	if s := run(t, load(t, wasm, guest.Options{}), said("t", nil)).Settlement; s.FailText != "NotFound" {
		t.Errorf("the last error is %q, want the handler's own", s.FailText)
	}
}
