package pluginbuild

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
)

// complaintsAS matches an asc error and, some lines later, its location.
var complaintsAS = regexp.MustCompile(`(?m)^ERROR .*$|\S+\.ts\(\d+,\d+\)$`)

// compileAssemblyScript compiles what asconfig.json names, or else assembly/index.ts or index.ts.
func compileAssemblyScript(ctx context.Context, dir, temp string) ([]byte, error) {
	asc := filepath.Join(dir, "node_modules", ".bin", "asc") // the version that the plugin depends on
	if _, err := os.Stat(asc); err != nil {
		if asc, err = exec.LookPath("asc"); err != nil {
			return nil, &missingError{"a plugin in AssemblyScript needs asc, and there is none on PATH or in " + filepath.Join(dir, "node_modules"), "npm install --global assemblyscript"}
		}
	}
	out := filepath.Join(temp, "plugin.wasm")
	args := []string{"--outFile", out}
	entry := firstFile(dir, "asconfig.json", filepath.Join("assembly", "index.ts"), "index.ts")
	if entry == "" {
		return nil, errors.New("found no asconfig.json, assembly/index.ts or index.ts: add one of them for AssemblyScript, or handler.ts for TypeScript")
	}
	if entry != "asconfig.json" {
		args = append(args, entry, "--optimize")
	}
	if err := (tool{program: asc, dir: dir, errors: complaintsAS}).run(ctx, args...); err != nil {
		return nil, err
	}
	code, err := os.ReadFile(out)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New(`asc made no module: asconfig.json needs "entries", such as ["assembly/index.ts"]`)
	}
	return code, err
}
