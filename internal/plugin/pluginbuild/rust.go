package pluginbuild

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	plainRustTargets = []string{"wasm32-unknown-unknown"}
	wasiRustTargets  = []string{"wasm32-wasip1", "wasm32-wasi"} // Rust 1.78 renamed it

	// Of cargo's chain of causes, the one that names a manifest matters, and the last.
	complaintsRust = regexp.MustCompile(`(?m)^.*\berror(\[E\d+\])?: .*$|^ +(--> |failed to (parse manifest at|read) ).*$|^Caused by:(\n .*){1,8}\n*\z`)
	errorInSource  = regexp.MustCompile(`:\d+:\d+: error\b`)
	fileInError    = regexp.MustCompile("`([^`]*Cargo\\.toml)`|(?:^|; |--> )([^;`>]+\\.(?:rs|toml)):\\d+:\\d+")
)

// rustBuild is how a package is compiled.
type rustBuild struct {
	cargo  tool
	target string
}

// compileRust compiles a package of cargo whose library is a cdylib.
func compileRust(ctx context.Context, dir, temp string) ([]byte, error) {
	b, err := findRust(ctx, dir)
	if err != nil {
		return nil, err
	}
	cache, release := holdCache(ctx, dir)
	defer release()
	if cache != "" {
		kept := keptTarget{b, cache}
		code, err := kept.build(ctx, temp)
		if err == nil || ctx.Err() != nil || errorInSource.MatchString(err.Error()) && !strings.Contains(err.Error(), cache) {
			return code, err
		}
		// The cache may be read-only or full.
		if code, err = b.build(ctx, filepath.Join(temp, "target"), temp); err == nil {
			kept.discard()
		}
		return code, err
	}
	return b.build(ctx, filepath.Join(temp, "target"), temp)
}

// cargoIn returns a cargo that keeps all intermediate files in targetDir, even if the user's config names a folder for those.
func (b rustBuild) cargoIn(targetDir string) tool {
	cargo := b.cargo
	cargo.env = append(slices.Clone(cargo.env), "CARGO_BUILD_BUILD_DIR="+targetDir)
	return cargo
}

// build compiles into targetDir, and lists the inputs in temp.
func (b rustBuild) build(ctx context.Context, targetDir, temp string) ([]byte, error) {
	const format = "--message-format=json-render-diagnostics,json-diagnostic-short" // errors stay text
	err := b.cargoIn(targetDir).run(ctx, "build", "--release", "--lib", format, "--target="+b.target, "--target-dir="+targetDir)
	_ = os.WriteFile(filepath.Join(temp, inputsFile), []byte(strings.Join(b.inputs(targetDir, err), "\n")), 0o600) // only dev reads it
	if err != nil {
		return nil, err
	}
	if found := glob(filepath.Join(targetDir, b.target, "release"), "*.wasm"); len(found) == 1 {
		return os.ReadFile(found[0])
	}
	return nil, errors.New(`it made no module: Cargo.toml needs crate-type = ["cdylib"] under [lib]`)
}

// findRust chooses the first cargo on PATH whose compiler has the standard library that the package in dir needs.
func findRust(ctx context.Context, dir string) (rustBuild, error) {
	missing := &missingError{"a plugin in Rust needs cargo, and there is none on PATH", "apt-get install cargo libstd-rust-dev-wasm32 lld"}
	for _, bin := range filepath.SplitList(os.Getenv("PATH")) {
		cargo, rustc := filepath.Join(bin, "cargo"), filepath.Join(bin, "rustc")
		root, err := exec.CommandContext(ctx, rustc, "--print", "sysroot").Output()
		if err != nil {
			continue
		}
		if _, err := exec.LookPath(cargo); err != nil {
			continue
		}
		// Incremental code depends on the builds before it.
		b := rustBuild{cargo: tool{program: cargo, dir: dir, env: []string{"RUSTC=" + rustc, "CARGO_INCREMENTAL=0"}, stdout: io.Discard, errors: complaintsRust}}
		targets, err := b.readManifest(ctx)
		if err != nil {
			return b, err
		}
		for _, b.target = range targets {
			if _, err := os.Stat(filepath.Join(strings.TrimSpace(string(root)), "lib", "rustlib", b.target, "lib")); err == nil {
				return b, nil
			}
		}
		missing.what = rustc + " has no standard library for WebAssembly"
		if _, err := exec.LookPath("rustup"); err == nil {
			missing.install = "rustup target add " + targets[0]
		}
	}
	return rustBuild{}, missing
}

// readManifest returns the targets that suit the package.
func (b rustBuild) readManifest(ctx context.Context) (targets []string, err error) {
	cmd := exec.CommandContext(ctx, b.cargo.program, "metadata", "--no-deps", "--format-version=1")
	cmd.Dir, cmd.Env = b.cargo.dir, append(os.Environ(), b.cargo.env...)
	text, err := cmd.Output()
	var workspace struct {
		Packages []struct {
			Manifest string `json:"manifest_path"`
			Metadata map[string]json.RawMessage
		}
	}
	if err != nil || json.Unmarshal(text, &workspace) != nil {
		return slices.Concat(plainRustTargets, wasiRustTargets), nil // the build reports what is wrong
	}
	own, _ := os.Stat(filepath.Join(b.cargo.dir, "Cargo.toml"))
	var settings map[string]bool
	for _, p := range workspace.Packages {
		if manifest, _ := os.Stat(p.Manifest); !os.SameFile(manifest, own) {
			continue
		}
		if table := p.Metadata["parley"]; table != nil {
			err = json.Unmarshal(table, &settings)
		}
	}
	usesWASI := settings["wasi"]
	if delete(settings, "wasi"); err != nil || len(settings) > 0 {
		return nil, errors.New("in Cargo.toml, [package.metadata.parley] takes only wasi = true or wasi = false")
	}
	if usesWASI {
		return wasiRustTargets, nil
	}
	return plainRustTargets, nil
}

// inputs adds the manifests of the crates to their sources. After a failure it adds the files that the error names, and the folders in which a
// missing module may appear.
func (b rustBuild) inputs(targetDir string, failure error) (inputs []string) {
	files := b.sources(targetDir)
	if failure != nil {
		for _, named := range fileInError.FindAllStringSubmatch(failure.Error(), -1) {
			files = append(files, b.absolute(named[1]+named[2]))
		}
	}
	for _, file := range files {
		crate := filepath.Dir(file)
		for firstFile(crate, "Cargo.toml") == "" && crate != filepath.Dir(crate) {
			crate = filepath.Dir(crate)
		}
		inputs = append(inputs, file, filepath.Join(crate, "Cargo.toml"))
		if submodules, isSource := strings.CutSuffix(file, ".rs"); isSource && failure != nil {
			inputs = append(inputs, filepath.Dir(file), submodules)
		}
	}
	return inputs
}

func (b rustBuild) absolute(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(b.cargo.dir, path)
}

// makePath matches a path in a dependency file, where a backslash escapes a space.
var makePath = regexp.MustCompile(`(?:\\ |\S)+`)

// sources returns the files that the dependency files of rustc and cargo list, as absolute paths.
func (b rustBuild) sources(targetDir string) (sources []string) {
	eachFile(targetDir, nil, func(file string, _ fs.FileInfo) {
		if filepath.Ext(file) == ".d" {
			rules, _ := os.ReadFile(file)
			rule, _, _ := strings.Cut(string(rules), "\n") // the others have the same prerequisites, or none
			_, prerequisites, _ := strings.Cut(rule, ": ")
			for _, source := range makePath.FindAllString(prerequisites, -1) {
				// A path relative to the workspace of another folder is wrong here, but cargo's own file has it too.
				if source = b.absolute(strings.ReplaceAll(source, `\ `, " ")); !strings.HasPrefix(source, targetDir) {
					sources = append(sources, source)
				}
			}
		}
	})
	slices.Sort(sources)
	return slices.Compact(sources)
}
