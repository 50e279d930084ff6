package pluginbuild

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/plugin/manifest"
	"parley/sdk/build"
)

// untrustedLimits bound the build of a folder that somebody else wrote.
type untrustedLimits struct {
	entries int
	bytes   int64
	time    time.Duration
	memory  int // in bytes, for each of Node's heap, the bundler and the engine
}

var defaultUntrustedLimits = untrustedLimits{entries: 100_000, bytes: 512 << 20, time: 5 * time.Minute, memory: 1 << 30}

// goMemoryFactor allows for what a Go process has beside its live heap: garbage, and the stacks of its threads.
const goMemoryFactor = 4

// CompileUntrusted is Compile for a folder that somebody else wrote. It takes TypeScript, JavaScript, Go or a prebuilt module. It runs no program
// of the folder, and neither the module nor an error has anything from outside the folder.
func CompileUntrusted(ctx context.Context, dir string) (code []byte, warning string, err error) {
	return defaultUntrustedLimits.compile(ctx, dir)
}

// compile builds a private copy, which the folder's author cannot change after it was checked.
func (l untrustedLimits) compile(ctx context.Context, dir string) ([]byte, string, error) {
	temp, err := os.MkdirTemp("", "parley-build-")
	if err != nil {
		return nil, "", fmt.Errorf("temporary folder: %w", err)
	}
	defer os.RemoveAll(temp)
	resolved, err := filepath.EvalSymlinks(temp)
	if err == nil {
		resolved, err = filepath.Abs(resolved)
	}
	if err != nil {
		return nil, "", fmt.Errorf("temporary folder: %w", err)
	}
	b := untrustedBuild{l, resolved}
	var report Report
	limited, cancel := context.WithTimeout(ctx, l.time)
	defer cancel()
	code, err := b.copyAndCompile(limited, dir, &report)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("plugin folder %s: the build took longer than %v, the limit of an untrusted build; import less, or deploy a prebuilt module", dir, l.time)
	}
	withOwnName := strings.NewReplacer(b.folder(), filepath.Clean(dir), b.temp, "..")
	if err = invalid(ctx, err); errors.Is(err, broker.ErrInvalid) {
		text := err.Error()
		if known, ok := errors.AsType[*broker.Error](err); ok {
			text = known.Text
		}
		err = broker.ErrInvalid.With("%s", withOwnName.Replace(text))
	}
	return code, withOwnName.Replace(report.Warning), err
}

// untrustedBuild is one call of CompileUntrusted.
type untrustedBuild struct {
	untrustedLimits
	temp string // absolute, and without links
}

func (b untrustedBuild) folder() string { return filepath.Join(b.temp, "plugin") }

func (b untrustedBuild) copyAndCompile(ctx context.Context, dir string, report *Report) ([]byte, error) {
	if err := b.copyFolder(ctx, dir, b.folder()); err != nil {
		return nil, fmt.Errorf("plugin folder %s: %w", dir, err)
	}
	m, err := Manifest(b.folder())
	if err != nil {
		return nil, err
	}
	if m != nil && m.Module != "" && !filepath.IsLocal(filepath.FromSlash(m.Module)) {
		return nil, fmt.Errorf("%s: module %s is outside the plugin's folder; copy it into the folder", filepath.Join(dir, manifest.File), m.Module)
	}
	return compileWithManifest(ctx, b.folder(), report, b.compileSources)
}

func (b untrustedBuild) compileSources(ctx context.Context, dir string, report *Report) ([]byte, error) {
	l, found := languageOf(dir)
	if !found {
		return nil, errNoPlugin(dir)
	}
	if l.whyTrusted != "" {
		return nil, fmt.Errorf("plugin folder %s is in %s, which an untrusted build rejects, because %s; have its author upload a module, and deploy that with --file. "+
			"Only if the code is your own, make the module with parley plugin build", dir, l.name, l.whyTrusted)
	}
	work := filepath.Join(b.temp, "work")
	if err := os.Mkdir(work, 0o700); err != nil {
		return nil, err
	}
	if l.name == "Go" {
		code, err := build.CompileConfined(ctx, dir, work, func(cmd *exec.Cmd) error { return runWithMemoryLimit(cmd, goMemoryFactor*b.memory) })
		report.Warning = goWarning(code)
		return code, err
	}
	node, script, err := b.untrustedNode(ctx, work)
	if err != nil {
		return nil, err
	}
	out := filepath.Join(node.dir, "plugin.wasm")
	if err := node.run(ctx, script, dir, scriptEntry(dir), out); err != nil {
		return nil, fmt.Errorf("plugin folder %s does not compile: %s", dir, b.explain(err))
	}
	warning, _ := os.ReadFile(filepath.Join(node.dir, warningFile)) // most builds write none
	report.Warning = string(warning)
	return os.ReadFile(out)
}

// explain passes on only the build script's own errors, since a crash prints paths of this machine.
func (b untrustedBuild) explain(err error) string {
	mistakes, isMistake := scriptMistakes(err)
	switch {
	case !isMistake:
		return fmt.Sprintf("the build crashed, or needed more than %d MiB of memory, the limit of an untrusted build; import less, or deploy a prebuilt module", b.memory>>20)
	case strings.Contains(mistakes, "Could not resolve") || strings.Contains(mistakes, "cannot find the package"):
		// A plain npm install would run the folder's scripts.
		return strings.ReplaceAll(mistakes, "run npm install in the plugin folder", "have its author include node_modules, or run npm install --ignore-scripts where there are no secrets") + "; in an untrusted build, nothing outside the folder exists"
	}
	return mistakes
}

// untrustedNode returns a Node that sees only the copy and the toolchain, and the path of the build script.
func (b untrustedBuild) untrustedNode(ctx context.Context, work string) (node tool, script string, err error) {
	empty := filepath.Join(b.temp, "empty")
	if err := os.Mkdir(empty, 0o700); err != nil {
		return tool{}, "", err
	}
	toolchain, err := installToolchain(ctx, work) // there, if it cannot be cached
	if err == nil {
		toolchain, err = filepath.EvalSymlinks(toolchain)
	}
	if err != nil {
		return tool{}, "", err
	}
	// The node on PATH may be a version manager's script, which needs the operator's variables and obeys the folder that it runs in.
	find := exec.CommandContext(ctx, "node", "--print", "process.execPath")
	find.Dir = work
	path, err := find.Output()
	if err != nil {
		return tool{}, "", fmt.Errorf("node does not start: %w", err)
	}
	program := strings.TrimSpace(string(path))
	if err := os.Symlink(program, filepath.Join(b.temp, "node")); err != nil { // the bundler is started by that name
		return tool{}, "", err
	}
	confinement, err := json.Marshal(map[string]any{"visible": []string{b.folder(), work, filepath.Dir(toolchain)}, "empty": empty, "memoryBytes": b.memory})
	env := []string{
		"PATH=" + b.temp, "TMPDIR=" + work, "PARLEY_CONFINEMENT=" + string(confinement),
		fmt.Sprintf("NODE_OPTIONS=--max-old-space-size=%d --require %s", b.memory>>20, strconv.Quote(buildScript(toolchain, "confine.cjs"))),
	}
	return tool{program: program, dir: work, env: env, isIsolated: true, errors: complaintsScript}, buildScript(toolchain, "build.mjs"), err
}
