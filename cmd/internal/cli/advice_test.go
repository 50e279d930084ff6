package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"parley/internal/text/english"
)

// handMade matches a string that ends in a command, so that a name is appended, or has a formatting verb in one.
var handMade = regexp.MustCompile(`(^|[ (])parley( [a-z][a-z-]*){1,2}( --[a-z-]+)? (['"]?%[sqv\[]|['"]?$)`)

// advisedPatterns returns the patterns that the product gives to english.Command. It fails the test for a command that is built without that.
func advisedPatterns(t *testing.T) (patterns []string) {
	root, files := rootCommand((&app{getenv: os.Getenv}).deps()), token.NewFileSet()
	inspect := func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 {
			function, _ := call.Fun.(*ast.SelectorExpr)
			if literal, ok := call.Args[0].(*ast.BasicLit); ok && function != nil && function.Sel.Name == "Command" && strings.Contains(literal.Value, "%s") {
				patterns = append(patterns, strings.Trim(literal.Value, `"`))
				if strings.Count(literal.Value, "%s") != len(call.Args)-1 {
					t.Errorf("%s: each %%s needs one value", files.Position(n.Pos()))
				}
			}
		}
		if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			text, _ := strconv.Unquote(literal.Value)
			if words := strings.Fields(handMade.FindString(text)); len(words) > 1 {
				if cmd, _, _ := root.Find(words[1:2]); cmd != root && !slices.Contains([]string{"docs", "version", "dev"}, cmd.Name()) {
					t.Errorf("%s: build the advised command with english.Command, which quotes its names", files.Position(n.Pos()))
				}
			}
		}
		return true
	}
	for _, folder := range []string{"admin", "api", "broker", "client", "cmd", "host", "internal", "server", "tracing"} {
		err := filepath.WalkDir(filepath.Join("../../..", folder), func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case slices.Contains([]string{"testdata", "testkit", "brokertest", "node_modules"}, entry.Name()):
				return filepath.SkipDir
			case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
				return nil
			}
			file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
			if err == nil {
				ast.Inspect(file, inspect)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}

func TestEveryAdvisedCommandCanBePasted(t *testing.T) {
	t.Parallel()
	patterns := advisedPatterns(t)
	if len(patterns) < 25 {
		t.Fatalf("found only %q", patterns)
	}
	for _, name := range []string{"q/$DeadLetterQueue", "two words", "-x", "--yes", `it's "a" \ !!;*`, "$(false) `false`", "~", "#1", "é{a,b}"} {
		script := `parley() { printf '%s\n' "$@"; echo; }` + "\n"
		for _, pattern := range patterns {
			script += english.Command(pattern, slices.Repeat([]any{name}, strings.Count(pattern, "%s"))...) + "\n"
		}
		printed, err := exec.Command("bash", "-c", script).CombinedOutput()
		lines := strings.Split(strings.TrimSuffix(string(printed), "\n\n"), "\n\n")
		if err != nil || len(lines) != len(patterns) {
			t.Fatalf("%v: %s", err, printed)
		}
		for i, pattern := range patterns {
			d := (&app{getenv: os.Getenv}).deps()
			root, args := rootCommand(d), strings.Split(lines[i], "\n")
			_, swallowed := d.Settings.ReadCommandLine(root, args)
			cmd, args, _ := root.Find(args)
			var values []string
			err := cmd.Flags().ParseAll(args, func(_ *pflag.Flag, value string) error {
				values = append(values, value)
				return nil
			})
			if err == nil {
				err = cmd.ValidateArgs(cmd.Flags().Args())
			}
			arrived := slices.DeleteFunc(append(values, cmd.Flags().Args()...), func(value string) bool { return value != name })
			if err != nil || swallowed != nil || cmd.HasSubCommands() || len(arrived) != strings.Count(pattern, "%s") {
				t.Errorf("%s with %s: %s got %q: %v, %v", pattern, name, cmd.CommandPath(), args, err, swallowed)
			}
		}
	}
}
