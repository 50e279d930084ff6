package importrule

import (
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// withoutConfigWarnings are the folders whose warnings can only be about a handler's code, a job or a message, or which are no part of the product.
var withoutConfigWarnings = []string{
	"sdk", "plugins", "test", "broker/internal/brokertest", "internal/testkit", "internal/workflow", "internal/diagnose/jobview", "internal/text/logline",
	"cmd/internal/cli/jobcmd", "cmd/internal/cli/deadlettercmd", "cmd/internal/cli/dialogcmd", "cmd/internal/cli/messagecmd", "cmd/internal/cli/queuecmd",
	"cmd/internal/cli/sessioncmd", "cmd/internal/cli/tokencmd",
}

// warningName matches the functions, levels, fields and variables by which a text becomes a warning.
var warningName = regexp.MustCompile(`(?i:warn)|^(slips|spare)$`)

const warningTextLength = 70

// warningsOf returns the start of each text that f makes a warning. That is the strings of a statement which has a warningName, or which
// returns from a function with such a name. A statement that warns of a text from elsewhere is listed by its function and its argument.
func warningsOf(f source) (texts []string) {
	for _, decl := range f.file.Decls {
		function, isFunction := decl.(*ast.FuncDecl)
		if !isFunction {
			continue
		}
		ast.Inspect(function, func(n ast.Node) bool {
			_, isReturn := n.(*ast.ReturnStmt)
			switch n.(type) {
			case *ast.ExprStmt, *ast.AssignStmt, *ast.ReturnStmt, *ast.DeferStmt, *ast.GoStmt, *ast.ValueSpec:
				isNamed, text, argument := readStatement(f, n)
				if text != "" && (isNamed || isReturn && warningName.MatchString(function.Name.Name)) {
					texts = append(texts, strings.TrimSpace(fmt.Sprintf("%.*s", warningTextLength, text)))
				} else if argument != "" {
					texts = append(texts, fmt.Sprintf("%s(%s)", function.Name.Name, argument))
				}
			}
			return true
		})
	}
	return texts
}

// readStatement leaves out the functions inside n, whose statements are read on their own.
func readStatement(f source, n ast.Node) (isNamed bool, text, argument string) {
	var parts []string
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.Ident:
			isNamed = isNamed || warningName.MatchString(n.Name)
			if strings.HasPrefix(n.Name, "LevelWarn") {
				argument = n.Name
			}
		case *ast.CallExpr:
			name := types.ExprString(n.Fun)
			name = name[strings.LastIndex(name, ".")+1:]
			isBrokerLog := name == "Log" && under(f.dir, "broker") // it has no level but that of a warning
			if (isBrokerLog || slices.Contains([]string{"Warn", "WarnAll", "warn", "warnf"}, name)) && len(n.Args) > 0 {
				isNamed, argument = true, types.ExprString(n.Args[0])
			}
		case *ast.BasicLit:
			if s, _ := strconv.Unquote(n.Value); strings.Contains(s, " ") {
				parts = append(parts, strings.Join(strings.Fields(s), " "))
			}
		}
		return true
	})
	if len(strings.Fields(strings.Join(parts, " "))) > 2 {
		text = strings.Join(parts, " … ")
	}
	return isNamed, text, argument
}

// warningClasses are explained in warnings.txt.
var warningClasses = regexp.MustCompile(`^(guess|harmless|event|other|relay): \S`)

// unclassifiedWarnings compares the warnings of files with a list in the form of warnings.txt.
func unclassifiedWarnings(files []source, list string) (problems []string) {
	listed, isInClass := map[string]bool{}, false
	for line := range strings.Lines(list) {
		switch entry := strings.TrimSpace(line); {
		case entry == "" || entry[0] == '#':
			isInClass = false
		case line[0] == '\t' && isInClass:
			listed[entry] = true
		case warningClasses.MatchString(line):
			isInClass = true
		default:
			problems = append(problems, "neither a class with its reason, nor a warning below one: "+entry)
		}
	}
	found := map[string]bool{}
	for _, f := range files {
		if f.test || slices.ContainsFunc(withoutConfigWarnings, func(dir string) bool { return under(f.dir, dir) }) {
			continue
		}
		for _, text := range warningsOf(f) {
			found[f.path+": "+text] = true
		}
	}
	for _, entry := range slices.Sorted(maps.Keys(found)) {
		if !listed[entry] {
			problems = append(problems, "not classified: "+entry)
		}
	}
	for _, entry := range slices.Sorted(maps.Keys(listed)) {
		if !found[entry] {
			problems = append(problems, "gone: "+entry)
		}
	}
	return problems
}

func TestEveryWarningIsAGuessOrHarmless(t *testing.T) {
	list, err := os.ReadFile("warnings.txt")
	if err != nil {
		t.Fatal(err)
	}
	if problems := unclassifiedWarnings(tree(t), string(list)); len(problems) > 0 {
		t.Errorf("update warnings.txt. What is known to give a wrong result, a loss or a leak must be an error instead.\n%s", strings.Join(problems, "\n"))
	}
}

func TestANewWarningIsFoundInEachOfItsForms(t *testing.T) {
	const want = "not classified: broker/x.go: the key does nothing"
	for _, code := range []string{
		`func f() { s.log.Warn("the key does nothing", "key", key) }`,
		`func f() { c.conn.Log("the key does nothing") }`,
		`func f() { l.write(slog.LevelWarn, "the key does nothing") }`,
		`func f() { f.Level, f.Advice = api.LevelWarning, "the key does nothing" }`,
		`func f() { each(func() { warnings = append(warnings, fmt.Sprint("the key does nothing")) }) }`,
		`func keyWarning() string { return "the key does nothing" }`,
	} {
		files := []source{example(t, "broker/x.go", "package x\n"+code)}
		if got := unclassifiedWarnings(files, ""); !slices.Equal(got, []string{want}) {
			t.Errorf("%s: got %q", code, got)
		}
		for list, problems := range map[string]int{"guess: it may be meant\n": 0, "guess:\n": 3, "loss: it is rare\n": 3} {
			if got := unclassifiedWarnings(files, list+"\tbroker/x.go: the key does nothing"); len(got) != problems {
				t.Errorf("%s below %q: got %q", code, list, got)
			}
		}
	}
	if got := unclassifiedWarnings(nil, "guess: it may be meant\n\tx.go: old text"); !slices.Equal(got, []string{"gone: x.go: old text"}) {
		t.Errorf("got %q", got)
	}
}
