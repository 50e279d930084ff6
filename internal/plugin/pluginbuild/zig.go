package pluginbuild

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
)

var complaintsZig = regexp.MustCompile(`(?m)^.*error: .*$`)

// compileZig compiles main.zig of a folder, or of its folder src, with what it imports.
func compileZig(ctx context.Context, dir, temp string) ([]byte, error) {
	if _, err := exec.LookPath("zig"); err != nil {
		return nil, &missingError{"a plugin in Zig needs zig 0.15, and there is none on PATH", "micromamba install -c conda-forge zig=0.15"}
	}
	main := firstFile(dir, "main.zig", filepath.Join("src", "main.zig"))
	if main == "" {
		return nil, errors.New("there is neither main.zig nor src/main.zig: one of them has to export parley_handle")
	}
	out := filepath.Join(temp, "plugin.wasm")
	t := tool{program: "zig", dir: dir, errors: complaintsZig}
	// With safety checks, a handler's bug traps instead of producing a wrong message.
	err := t.run(ctx, "build-exe", main, "-target", "wasm32-freestanding", "-O", "ReleaseSafe", "-fstrip", "-fno-entry", "-rdynamic", "--cache-dir", filepath.Join(temp, "cache"), "-femit-bin="+out)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(out)
}
