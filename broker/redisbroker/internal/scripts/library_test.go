package scripts

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"parley/internal/testkit/redistest"
)

func TestRedisLoadsEveryLibrary(t *testing.T) {
	c := redistest.Start(t).Client(t)
	for _, name := range Hot {
		library, err := Library(name, "parley_"+name, name)
		if err == nil {
			err = c.FunctionLoad(t.Context(), library).Err()
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func topLevel(t *testing.T, name string) []ast.Stmt {
	text, _ := Text(name)
	statements, err := parse.Parse(strings.NewReader(text), name)
	if err != nil {
		t.Fatal(err)
	}
	return statements
}

// variablesOf returns the names that a statement declares, unless it defines a function.
func variablesOf(s ast.Stmt) []string {
	local, ok := s.(*ast.LocalAssignStmt)
	if !ok {
		return nil
	}
	if len(local.Exprs) == 1 {
		if _, isFunction := local.Exprs[0].(*ast.FunctionExpr); isFunction {
			return nil
		}
	}
	return local.Names
}

// TestNoPartKeepsStateForTheNextCall compares the linker's patterns with what a Lua parser finds.
func TestNoPartKeepsStateForTheNextCall(t *testing.T) {
	kept := map[string]bool{}
	for _, part := range PartNames {
		text, _ := Text(part)
		linked := resetOnEachCall(text)
		for _, s := range topLevel(t, part) {
			switch s.(type) {
			case *ast.LocalAssignStmt, *ast.FuncDefStmt:
			default:
				if line := strings.Split(text, "\n")[s.Line()-1]; line != "check.q = check.Q" {
					t.Errorf("%s runs %q when it is linked, which a function does only once", part, line)
				}
			}
			names := variablesOf(s)
			if names == nil || strings.Contains(linked, "each_call(function() "+strings.Join(names, ", ")+" = ") {
				continue
			}
			for _, name := range names {
				if kept[name] = true; name != strings.ToUpper(name) && !slices.Contains(madeOnce, names[0]) {
					t.Errorf("%s: %s is no constant, and is not reset", part, name)
				}
			}
		}
	}
	change := regexp.MustCompile(`(?m)(?:^ +|then |else |do |; )(\w+)(?:\.\w+|\[[^=]*\])*(?:, [^=]*)? = [^=]|table\.(?:insert|remove|sort)\((\w+)[,)]`)
	for name := range Files {
		text, _ := Text(name)
		for _, found := range change.FindAllStringSubmatch(regexp.MustCompile(`(?s) = \{.*?\}`).ReplaceAllString(text, " = {}"), -1) {
			if changed := found[1] + found[2]; kept[changed] {
				t.Errorf("%s changes %s, which a function keeps for the next call: %s", name, changed, found[0])
			}
		}
	}
}

// A library has the parts in front of the script, also those that EVALSHA has inside one of its functions.
func TestNoHotScriptHidesANameOfItsInnerParts(t *testing.T) {
	for _, name := range Hot {
		text, _ := Text(name)
		before, inner, _ := CutInner(text)
		l := &linker{}
		if err := l.include(inner, false); err != nil {
			t.Fatal(err)
		}
		for _, s := range topLevel(t, name) {
			local, ok := s.(*ast.LocalAssignStmt)
			if !ok || s.Line() > strings.Count(before, "\n") || local.Names[0] == "call" {
				continue
			}
			for _, own := range local.Names {
				if regexp.MustCompile(`(?m)^local (function |(\w+, )*)` + own + `\b`).MatchString(l.text.String()) {
					t.Errorf("%s and its inner parts both declare %s", name, own)
				}
			}
		}
	}
}
