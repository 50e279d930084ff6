package pluginbuild

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// rustTarget is WebAssembly without WASI.
const rustTarget = "wasm32-unknown-unknown"

var complaintsRust = regexp.MustCompile(`(?m)^.*\berror(\[E\d+\])?: .*$`)

// compileRust compiles a package of cargo whose library is a cdylib.
func compileRust(ctx context.Context, dir, temp string) ([]byte, error) {
	cargo, rustc, err := findRust(ctx)
	if err != nil {
		return nil, err
	}
	t := tool{program: cargo, dir: dir, env: []string{"RUSTC=" + rustc}, errors: complaintsRust}
	if err := t.run(ctx, "build", "--release", "--lib", "--message-format=short", "--target="+rustTarget, "--target-dir="+temp); err != nil {
		return nil, err
	}
	modules, err := filepath.Glob(filepath.Join(temp, rustTarget, "release", "*.wasm"))
	if err != nil {
		return nil, err
	}
	if len(modules) != 1 {
		return nil, errors.New(`it made no module: Cargo.toml needs crate-type = ["cdylib"] under [lib]`)
	}
	return os.ReadFile(modules[0])
}

// findRust is the first cargo on PATH whose compiler has the standard library for WebAssembly, and that compiler.
func findRust(ctx context.Context) (cargo, rustc string, err error) {
	missing := &missingError{"a plugin in Rust needs cargo, and there is none on PATH", "apt-get install cargo libstd-rust-dev-wasm32 lld"}
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		cargo, rustc = filepath.Join(dir, "cargo"), filepath.Join(dir, "rustc")
		root, err := exec.CommandContext(ctx, rustc, "--print", "sysroot").Output()
		if err != nil {
			continue
		}
		if _, err := exec.LookPath(cargo); err != nil {
			continue
		}
		if _, err := os.Stat(filepath.Join(strings.TrimSpace(string(root)), "lib", "rustlib", rustTarget, "lib")); err == nil {
			return cargo, rustc, nil
		}
		missing.what = rustc + " has no standard library for WebAssembly"
		if _, err := exec.LookPath("rustup"); err == nil {
			missing.install = "rustup target add " + rustTarget
		}
	}
	return "", "", missing
}
