package pluginbuild

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// language describes a supported plugin language.
type language struct {
	name  string
	files []string // patterns: a folder with one of them is in this language
	// compile builds a module from the folder dir, with temp for intermediate files.
	compile func(ctx context.Context, dir, temp string) ([]byte, error)
	inputs  inputLister // nil: the compiler reads only the plugin's folder
	// whyTrusted is the reason why only a trusted folder can be built, or "" if CompileUntrusted builds the language.
	whyTrusted string
}

// languages are detected in this order. A language whose marker files also occur in other projects, such as package.json, comes later.
var languages = []language{
	{"Go", []string{"go.mod", "*.go"}, compileGo, goInputs, ""},
	{"Rust", []string{"Cargo.toml"}, compileRust, listedInputs, "cargo runs its build scripts and macros"},
	{"Zig", []string{"*.zig", "src/*.zig"}, compileZig, nil, "its compiler cannot be confined to the folder"},
	{"C", []string{"*.c"}, compileC, cInputs, "#include can read any file"},
	{"TypeScript", typeScriptEntries, compileTypeScript, listedInputs, ""},
	{"JavaScript", javaScriptEntries, compileTypeScript, listedInputs, ""},
	{"AssemblyScript", []string{"asconfig.json", "package.json"}, compileAssemblyScript, assemblyScriptInputs, "the folder can bring its own asc and transforms, which would run"},
}

// languageOf is the language of a folder; false when it holds none of their files.
func languageOf(dir string) (language, bool) {
	for _, l := range languages {
		if (l.name == "TypeScript" || l.name == "JavaScript") && isAssemblyScript(dir) {
			continue
		}
		if slices.ContainsFunc(l.files, func(pattern string) bool { return len(glob(dir, pattern)) > 0 }) {
			return l, true
		}
	}
	return language{}, false
}

// Language returns the language of the plugin in dir, in lower case, or "" if none is detected.
func Language(dir string) string {
	l, _ := languageOf(dir)
	return strings.ToLower(l.name)
}

// glob returns the paths in dir that match pattern. Metacharacters in dir stand for themselves.
func glob(dir, pattern string) []string {
	escaped := regexp.MustCompile(`[*?\[\\]`).ReplaceAllString(dir, `\$0`)
	found, _ := filepath.Glob(filepath.Join(escaped, pattern)) // the pattern is valid
	return found
}

// compile finds out the language of dir and compiles it. It sets report, unless that is nil.
func compile(ctx context.Context, dir string, report *Report) ([]byte, error) {
	if st, err := os.Stat(dir); err != nil {
		return nil, fmt.Errorf("plugin folder %s: it does not exist", dir)
	} else if !st.IsDir() {
		return nil, fmt.Errorf("plugin folder %s: it is not a folder", dir)
	}
	l, found := languageOf(dir)
	if !found {
		return nil, errNoPlugin(dir)
	}
	shown := dir
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("plugin folder %s: %w", shown, err)
	}
	temp, err := os.MkdirTemp("", "parley-build-")
	if err != nil {
		return nil, fmt.Errorf("temporary folder: %w", err)
	}
	defer os.RemoveAll(temp)
	if report != nil {
		defer func() {
			warning, _ := os.ReadFile(filepath.Join(temp, warningFile)) // most builds write none
			*report = Report{Inputs: l.listInputs(ctx, dir, temp), Warning: string(warning)}
		}()
	}
	if l.name == languages[0].name { // its errors name the folder already
		return l.compile(ctx, shown, temp)
	}
	code, err := l.compile(ctx, dir, temp)
	if err == nil || errors.As(err, new(*missingError)) {
		return code, err
	}
	return nil, fmt.Errorf("plugin folder %s does not compile: %w", shown, err)
}

func errNoPlugin(dir string) error {
	return fmt.Errorf("plugin folder %s: it contains no plugin: give a folder with Go files, Cargo.toml, main.zig, .c files, handler.ts, handler.js or asconfig.json; for a prebuilt module, add module: FILE.wasm to its plugin.yaml", dir)
}

// missingError names a tool that is needed to compile a language and is not installed.
type missingError struct{ what, install string }

func (e *missingError) Error() string { return e.what + ": install it by `" + e.install + "`" }

// tool describes a compiler invocation.
type tool struct {
	program string
	dir     string         // where it runs
	env     []string       // in addition to this process's environment
	errors  *regexp.Regexp // matches the relevant lines of its output
	stdout  io.Writer      // nil: it counts as diagnostics
	// isIsolated gives it no other variables than env, and ends its child processes with it.
	isIsolated bool
}

// run runs the tool. Its error holds the tool's diagnostics on one line.
func (t tool) run(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, t.program, args...)
	cmd.Dir, cmd.Env = t.dir, append(os.Environ(), t.env...)
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	if t.stdout != nil {
		cmd.Stdout = t.stdout
	}
	run := (*exec.Cmd).Run
	if t.isIsolated {
		cmd.Env, run = t.env, runWithChildren
	}
	err := run(cmd)
	if err == nil {
		return nil
	}
	return errors.New(complaint(colors.ReplaceAllString(said.String(), ""), t.errors, err))
}

// colors matches the ANSI color codes that some compilers emit; asc does so whenever CI is set.
var colors = regexp.MustCompile("\x1b\\[[0-9;]*m")

var lineBreak = regexp.MustCompile(`\s*\n\s*`)

// shownComplaints is how many diagnostics a one-line error shows.
const shownComplaints = 4

// complaint condenses a compiler's output to one line: the matches of matters, or else its first lines.
func complaint(said string, matters *regexp.Regexp, err error) string {
	lines := matters.FindAllString(said, -1)
	if len(lines) == 0 {
		lines = strings.Split(strings.TrimSpace(said), "\n")
	}
	if strings.TrimSpace(said) == "" {
		return err.Error()
	}
	for i := range lines {
		lines[i] = lineBreak.ReplaceAllString(strings.TrimSpace(lines[i]), " ")
	}
	if more := len(lines) - shownComplaints; more > 0 {
		lines = append(lines[:shownComplaints], fmt.Sprintf("and %d lines more", more))
	}
	return strings.Join(lines, "; ")
}
