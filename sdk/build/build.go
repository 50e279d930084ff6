// Package build compiles Go plugin folders with the stock Go toolchain.
//
// A plugin inside the module parley is compiled where it is. One that lives elsewhere needs no download: the sources of
// the SDK are in this binary, and the compiler is shown them, by an overlay, as the plugin's module parley. The
// plugin's folder is never written to.
//
// A program with a main function of its own and without the SDK becomes a WASI command. In both kinds, net/http and
// the OpenTelemetry API are connected to the host.
//
// It runs the go command, and writes only to a temporary folder and the output module. The parley command and tests use
// it.
package build

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/atomicwriter"
)

// ErrNoToolchain is returned when no go command is on PATH.
var ErrNoToolchain = errors.New("there is no go command on PATH: install Go by `micromamba install -c conda-forge go` or from go.dev/dl, or give the compiled .wasm file")

// Build compiles the main package in dir to the WebAssembly module out, which
// appears complete or not at all. For errors see Compile.
func Build(ctx context.Context, dir, out string) error {
	wasm, err := Compile(ctx, dir)
	if err != nil {
		return err
	}
	if err := Replace(out, wasm); err != nil {
		return fmt.Errorf("%s cannot be written: %w", out, err)
	}
	return nil
}

// Compile compiles the main package in dir to a WebAssembly module. The same sources and toolchain give the same bytes.
// A compile error has the compiler's first lines, joined into one. Without a go command it returns ErrNoToolchain.
func Compile(ctx context.Context, dir string) ([]byte, error) {
	root, err := folder(dir)
	if err != nil {
		return nil, err
	}
	temp, err := os.MkdirTemp("", "parley-build-")
	if err != nil {
		return nil, fmt.Errorf("temporary folder: %w", err)
	}
	defer os.RemoveAll(temp)
	return new(toolchain).compileFolder(ctx, dir, root, temp)
}

// compileFolder compiles root, which errors call dir.
func (t *toolchain) compileFolder(ctx context.Context, dir, root, temp string) ([]byte, error) {
	shown, err := t.prepare(ctx, root, temp)
	if err != nil {
		return nil, fmt.Errorf("go.mod of plugin folder %s: %w", dir, err)
	}
	c := compiler{toolchain: *t, dir: root, temp: temp, shown: shown}
	wasm, err := c.compileToFit(ctx)
	if err != nil {
		return nil, fmt.Errorf("plugin folder %s does not compile: %w", dir, err)
	}
	return wasm, nil
}

// folder returns the real path of dir, by which the toolchain identifies modules.
func folder(dir string) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("plugin folder %s: %w", dir, err)
	}
	root, err := filepath.EvalSymlinks(abs)
	if err != nil {
		return "", fmt.Errorf("plugin folder %s: it does not exist", dir)
	}
	if st, err := os.Stat(root); err != nil || !st.IsDir() {
		return "", fmt.Errorf("plugin folder %s: it is no folder", dir)
	}
	if files, err := filepath.Glob(filepath.Join(root, "*.go")); err != nil || len(files) == 0 {
		return "", fmt.Errorf("plugin folder %s: it holds no Go files: give the folder of a Go main package", dir)
	}
	return root, nil
}

// Replace writes a file atomically.
func Replace(path string, data []byte) error {
	if _, err := os.Readlink(path); err == nil {
		_ = os.Remove(path) // a link is replaced, not followed; WriteFile reports one that remains
	}
	return atomicwriter.WriteFile(path, data, 0o644)
}

// shownLines is how many lines of compiler output a one-line error shows.
const shownLines = 4

// firstLines joins the first lines of the compiler's output into one.
func firstLines(said string, err error) string {
	var lines []string
	for line := range strings.Lines(said) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 {
		return err.Error()
	}
	if more := len(lines) - shownLines; more > 0 {
		lines = append(lines[:shownLines], fmt.Sprintf("and %d lines more", more))
	}
	return strings.Join(lines, "; ")
}

// maxModFile is far above the size of any go.mod.
const maxModFile = 1 << 20

// readModFile reads a plugin's go.mod, which is untrusted input.
func readModFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxModFile+1))
	if err == nil && len(text) > maxModFile {
		err = fmt.Errorf("%s has more than %d bytes: it is no go.mod", name, maxModFile)
	}
	return text, err
}

// overlay is a go build -overlay map, from the paths that the compiler sees to the files that hold their content.
type overlay map[string]string

// add gives the file at path that content. It stores it in temp, under the same base name, in a folder named after its own.
func (o overlay) add(temp, path, content string) error {
	o[path] = filepath.Join(temp, "overlay", filepath.Base(filepath.Dir(path)), filepath.Base(path))
	if err := os.MkdirAll(filepath.Dir(o[path]), 0o700); err != nil {
		return err
	}
	return os.WriteFile(o[path], []byte(content), 0o600)
}

// defaultModFile stands in for a go.mod that a plugin lacks.
const defaultModFile = "module parleyplugin\n\ngo " + goVersion + "\n"

// prepare returns the overlay that the package in dir needs. It writes only to temp.
func (t *toolchain) prepare(ctx context.Context, dir, temp string) (overlay, error) {
	mod, err := moduleFile(dir)
	if err != nil {
		return nil, err
	}
	root, text := dir, []byte(defaultModFile)
	if mod != "" {
		root = filepath.Dir(mod)
		if text, err = readModFile(mod); err != nil {
			return nil, err
		}
	}
	if modulePath(text) == sdkModule || replacesSDK(text) {
		return overlay{}, nil
	}
	copied := filepath.Join(temp, "go.mod")
	if err := os.WriteFile(copied, text, 0o600); err != nil {
		return nil, err
	}
	if _, err := t.run(ctx, temp, "mod", "edit", "-require="+sdkModule+"@v0.0.0", "-replace="+sdkModule+"=./"+sdkFolder, copied); err != nil {
		return nil, err
	}
	shown := overlay{filepath.Join(root, "go.mod"): copied}
	return shown, writeSDK(filepath.Join(temp, sdkFolder), filepath.Join(root, sdkFolder), shown)
}

// sdkFolder is where the compiler believes the SDK to be, inside the plugin's
// module. A path that is the same everywhere makes the same bytes everywhere.
const sdkFolder = ".parley-sdk"

// writeSDK writes the SDK's module to dir, and overlays its files at the path seen.
func writeSDK(dir, seen string, shown overlay) error {
	for name, text := range Module() {
		to := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(to, text, 0o600); err != nil {
			return err
		}
		shown[filepath.Join(seen, filepath.FromSlash(name))] = to
	}
	return nil
}

// replacesSDK reports whether a go.mod has its own replace directive for the SDK.
func replacesSDK(text []byte) bool {
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "replace "))
		if len(fields) >= 3 && fields[0] == sdkModule && slices.Contains(fields, "=>") {
			return true
		}
	}
	return false
}

// moduleFile returns the go.mod that applies to dir, "" when there is none.
func moduleFile(dir string) (string, error) {
	for {
		file := filepath.Join(dir, "go.mod")
		_, err := os.Stat(file)
		if err == nil {
			return file, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		up := filepath.Dir(dir)
		if up == dir {
			return "", nil
		}
		dir = up
	}
}

// modulePath is the path in the module line of a go.mod; "" when there is none.
func modulePath(text []byte) string {
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) >= 2 && fields[0] == "module" {
			return strings.Trim(fields[1], `"`)
		}
	}
	return ""
}
