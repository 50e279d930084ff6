package importrule

import (
	"fmt"
	"go/ast"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// code is how a rule is named: SM-5, G5, and in a test's name TestSM_5_receive_order.
	code       = regexp.MustCompile(`(^|[^\w%$#/.-])([A-Z]{1,3}-?[0-9]{1,2})\b`)
	codeOfTest = regexp.MustCompile(`\bTest([A-Z]{1,2})(_?)([0-9]{1,2})_[a-zA-Z]`)
	// codeBehind is how the name of a test of the conformance suite ends: (SM-5).
	codeBehind = regexp.MustCompile(` \([A-Z]{1,3}-?[0-9]{1,2}\)$`)
	// codeRow is a row of broker/internal/brokertest/rules.md: code, rule, source, test.
	codeRow = regexp.MustCompile(`(?m)^\| ([A-Z]+-?[0-9]+) \| (.+) \| (.+) \|(.*)\|$`)
)

// noCodes look like codes and are words of the trade.
var noCodes = []string{"UTF-8", "UTF-16", "C0", "C1", "I32", "I64", "F32", "F64", "RE2", "P50", "P99", "SHA-1", "NAT64"}

// codesIn are the codes in a comment or a test's name.
func codesIn(text string) []string {
	var codes []string
	for _, m := range code.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(noCodes, m[2]) {
			codes = append(codes, m[2])
		}
	}
	for _, m := range codeOfTest.FindAllStringSubmatch(text, -1) {
		codes = append(codes, m[1]+strings.ReplaceAll(m[2], "_", "-")+m[3])
	}
	return codes
}

// namesAndComments are a file's comments, the names of its test functions and, in tests and in the conformance suite, the
// texts that name a test in a table.
func namesAndComments(f source) []string {
	var texts []string
	for _, group := range f.file.Comments {
		texts = append(texts, group.Text())
	}
	tests := f.test || under(f.dir, "broker/internal/brokertest")
	ast.Inspect(f.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			texts = append(texts, n.Name.Name)
		case *ast.BasicLit:
			if tests && n.Kind == token.STRING && (strings.HasPrefix(n.Value, `"Test`) || codeBehind.MatchString(strings.Trim(n.Value, `"`))) {
				texts = append(texts, n.Value)
			}
		}
		return true
	})
	return texts
}

// scriptComments are the comments of the Lua scripts, by path.
func scriptComments(t *testing.T) map[string][]string {
	t.Helper()
	comments := map[string][]string{}
	top := filepath.Join(root(t), "broker", "redisbroker", "internal", "scripts")
	err := filepath.WalkDir(top, func(p string, d fs.DirEntry, err error) error {
		if err != nil || path.Ext(p) != ".lua" {
			return err
		}
		text, err := os.ReadFile(p)
		for line := range strings.Lines(string(text)) {
			if _, comment, found := strings.Cut(line, "--"); found {
				comments[p] = append(comments[p], comment)
			}
		}
		return err
	})
	if err != nil || len(comments) < 10 {
		t.Fatalf("found comments in %d scripts, %v: the walk is broken", len(comments), err)
	}
	return comments
}

// codeProblems compares the codes that texts use, by file, with those that the page defines.
func codeProblems(used map[string][]string, page string) []string {
	var problems []string
	defined := map[string]bool{} // whether it is used
	for _, row := range codeRow.FindAllStringSubmatch(page, -1) {
		if _, twice := defined[row[1]]; twice {
			problems = append(problems, row[1]+" stands in broker/internal/brokertest/rules.md twice")
		}
		defined[row[1]] = false
	}
	for _, file := range slices.Sorted(maps.Keys(used)) {
		for _, c := range codesIn(strings.Join(used[file], "\n")) {
			if _, known := defined[c]; !known {
				problems = append(problems, fmt.Sprintf("%s: %s is not in broker/internal/brokertest/rules.md: define it there, or say it in words", file, c))
				continue
			}
			defined[c] = true
		}
	}
	for _, c := range slices.Sorted(maps.Keys(defined)) {
		if !defined[c] {
			problems = append(problems, c+" is defined in broker/internal/brokertest/rules.md and used nowhere")
		}
	}
	return problems
}

// TestCodesAreDefined checks that the rule index defines exactly the codes that comments and test names cite.
func TestCodesAreDefined(t *testing.T) {
	used := scriptComments(t)
	for _, f := range tree(t) {
		if f.dir != "internal/testkit/importrule" {
			used[f.path] = namesAndComments(f)
		}
	}
	for _, problem := range codeProblems(used, readRuleIndex(t)) {
		t.Error(problem)
	}
}

func TestUndefinedCodesAreFound(t *testing.T) {
	const row = "| SM-5 | Timers come first. | SB, RECEIVE | `TestX` |\n"
	for _, tc := range []struct {
		name, text, page string
		want             int
	}{
		{"defined and used", "// the order (SM-5)", row, 0},
		{"in the name of a test", "func TestSM_5_order() {}", row, 0},
		{"in a text that names a test", `var _ = "a group in a retry pause blocks (SM-5)"`, row, 0},
		{"not defined", "// a lost reply (H3), SM-5", row, 1},
		{"not defined, in the name of a test", "func TestXY_7_order() {} // SM-5", row, 1},
		{"not used", "// nothing", row, 1},
		{"defined twice", "// SM-5", row + row, 1},
		{"words of the trade", "// SM-5 in UTF-8", row, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := example(t, "host/x_test.go", "package p\n"+tc.text+"\n")
			if got := codeProblems(map[string][]string{f.path: namesAndComments(f)}, tc.page); len(got) != tc.want {
				t.Errorf("got %q, want %d", got, tc.want)
			}
		})
	}
}
