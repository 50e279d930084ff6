package pluginbuild

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"parley/sdk/build"
)

// language is one whose plugins are compiled here.
type language struct {
	name  string
	files []string // patterns: a folder with one of them is in this language
	// compile makes a module of the folder dir, with temp as a folder for what it leaves behind.
	compile func(ctx context.Context, dir, temp string) ([]byte, error)
	inputs  inputLister // nil: the compiler reads only the plugin's folder
}

// languages are told apart in this order. What other languages have beside them, such as package.json for tools, comes after them.
var languages = []language{
	{"Go", []string{"go.mod", "*.go"}, func(ctx context.Context, dir, _ string) ([]byte, error) { return build.Compile(ctx, dir) }, goInputs},
	{"Rust", []string{"Cargo.toml"}, compileRust, rustInputs},
	{"Zig", []string{"*.zig", "src/*.zig"}, compileZig, nil},
	{"C", []string{"*.c"}, compileC, cInputs},
	{"TypeScript", typeScriptEntries, compileTypeScript, typeScriptInputs},
	{"JavaScript", javaScriptEntries, compileTypeScript, typeScriptInputs},
	{"AssemblyScript", []string{"asconfig.json", "package.json"}, compileAssemblyScript, assemblyScriptInputs},
}

// languageOf is the language of a folder; false when it holds none of their files.
func languageOf(dir string) (language, bool) {
	for _, l := range languages {
		if (l.name == "TypeScript" || l.name == "JavaScript") && isAssemblyScript(dir) {
			continue
		}
		for _, pattern := range l.files {
			if found, err := filepath.Glob(filepath.Join(escape(dir), pattern)); err == nil && len(found) > 0 {
				return l, true
			}
		}
	}
	return language{}, false
}

// Language is the language of the plugin in dir, in small letters; "" when it holds none.
func Language(dir string) string {
	l, _ := languageOf(dir)
	return strings.ToLower(l.name)
}

// escape has a folder's name mean itself in a pattern.
func escape(dir string) string {
	return regexp.MustCompile(`[*?\[\\]`).ReplaceAllString(dir, `\$0`)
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
		return nil, fmt.Errorf("plugin folder %s: it contains no plugin: give a folder with Go files, Cargo.toml, main.zig, .c files, handler.ts, handler.js or asconfig.json; for a prebuilt module, add module: FILE.wasm to its plugin.yaml", dir)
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
			warning, _ := os.ReadFile(filepath.Join(temp, "plugin.wasm.warning")) // most builds write none
			*report = Report{Inputs: l.listInputs(ctx, dir, temp), Warning: string(warning)}
		}()
	}
	if l.name == languages[0].name { // its errors name the folder already
		return l.compile(ctx, shown, temp)
	}
	code, err := l.compile(ctx, dir, temp)
	var missing *missingError
	if err == nil || errors.As(err, &missing) {
		return code, err
	}
	return nil, fmt.Errorf("plugin folder %s does not compile: %w", shown, err)
}

// missingError is what a machine lacks to compile a language.
type missingError struct{ what, install string }

func (e *missingError) Error() string { return e.what + ": install it by `" + e.install + "`" }

// tool is a run of a compiler.
type tool struct {
	program string
	dir     string         // where it runs
	env     []string       // beside that of this process
	errors  *regexp.Regexp // what matters of its complaints
}

// run runs the tool. Its error is what the tool complains about, on one line.
func (t tool) run(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, t.program, args...)
	cmd.Dir, cmd.Env = t.dir, append(os.Environ(), t.env...)
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	err := cmd.Run()
	if err == nil {
		return nil
	}
	return errors.New(complaint(colors.ReplaceAllString(said.String(), ""), t.errors, err))
}

// colors are what some compilers put around words where they think that a person looks: asc does so wherever CI is set.
var colors = regexp.MustCompile("\x1b\\[[0-9;]*m")

// shownComplaints is how many complaints an error of one line can hold.
const shownComplaints = 4

// complaint is what one line can hold of a compiler's words: what matches, or else its first lines.
func complaint(said string, matters *regexp.Regexp, err error) string {
	lines := matters.FindAllString(said, -1)
	if len(lines) == 0 {
		lines = strings.Split(strings.TrimSpace(said), "\n")
	}
	if strings.TrimSpace(said) == "" {
		return err.Error()
	}
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	if more := len(lines) - shownComplaints; more > 0 {
		lines = append(lines[:shownComplaints], fmt.Sprintf("and %d lines more", more))
	}
	return strings.Join(lines, "; ")
}
