//go:build compat

package compat

import (
	"fmt"
	"go/ast"
	goparser "go/parser"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// goName matches a span that names something of Go, such as sdk.Outgoing, Message.DeadLetter or m.Retry(err).
var goName = regexp.MustCompile(`^\*?([a-zA-Z]\w*(?:\.[A-Z]\w*)+)`)

// usualVariables are those that the manual's fragments use without declaring them.
const usualVariables = `var (ctx context.Context; t *testing.T; c *parley.Client; s *parley.Server; a *admin.Admin; u *sdk.Unit; m sdk.Message; w *flow.Workflow)`

// goBreakages type-checks each Go block, and each Go name in a span, against the packages of both builds.
func goBreakages(t *testing.T, snippets []snippet) (broken []breakage) {
	old, now := loadAPI(t, last), loadAPI(t, current)
	programs, names := 0, 0
	for _, s := range snippets {
		for _, source := range old.sources(s) {
			was := old.typeErrors(source)
			if s.language == "inline" && len(was) > 0 {
				continue // it is not that name of Go
			}
			switch {
			case s.language == "inline":
				names++
			case strings.Contains(s.text, "package main") && len(was) == 0:
				programs++
			}
			for at, problem := range now.typeErrors(source) {
				if _, failedBefore := was[at]; !failedBefore {
					broken = append(broken, breakage{nameAt(source, at), s.page, problem})
				}
			}
		}
	}
	wantAtLeast(t, 10, programs, "whole Go programs that compile with the release")
	wantAtLeast(t, 80, names, "Go names")
	return broken
}

// goAPI has the importable packages of a build, and the others that the manual's programs import, by path.
type goAPI map[string]*types.Package

// loadAPI lists the names first, because loading a package's types compiles it.
func loadAPI(t *testing.T, b *build) goAPI {
	need(t, b.binary) // compiles most of them, once
	config := &packages.Config{Dir: need(t, b.source), Mode: packages.NeedName, BuildFlags: []string{"-buildvcs=false"}}
	all, err := packages.Load(config, "./...")
	check(t, err)
	paths := strings.Fields(`bytes context crypto/hmac crypto/sha256 database/sql encoding/base64 encoding/json errors fmt io log log/slog net/http
		os os/signal strconv strings sync syscall testing time`)
	for _, p := range all {
		if p.Name != "main" && !strings.Contains(p.PkgPath+"/", "/internal/") {
			paths = append(paths, p.PkgPath)
		}
	}
	config.Mode |= packages.NeedTypes
	loaded, err := packages.Load(config, paths...)
	check(t, err)
	api := goAPI{}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatalf("%s of %s: %v", p.PkgPath, b.name, p.Errors)
		}
		api[p.PkgPath] = p.Types
	}
	return api
}

// Import implements types.Importer.
func (api goAPI) Import(path string) (*types.Package, error) {
	if api[path] == nil {
		return nil, fmt.Errorf("there is no package %s", path)
	}
	return api[path], nil
}

// sources makes Go files of a snippet. A span gets one for each package that it could mean.
func (api goAPI) sources(s snippet) (files []string) {
	name := goName.FindStringSubmatch(s.text)
	switch {
	case s.language == "go" && strings.Contains(s.text, "package main"):
		return []string{s.text}
	case s.language == "go" && strings.HasPrefix(s.text, "func "):
		return []string{api.file(s.text)}
	case s.language == "go":
		return []string{api.file("func _() error {\n" + s.text + "\n}")}
	case s.language != "inline" || name == nil:
		return nil
	}
	qualifier, rest, _ := strings.Cut(name[1], ".")
	if len(qualifier) == 1 {
		return []string{api.file("var _ = " + name[1])}
	}
	for path, p := range api {
		selector := name[1]
		if p.Name() == qualifier {
			selector = rest
		}
		first, members, hasMembers := strings.Cut(selector, ".")
		object := p.Scope().Lookup(first)
		if object == nil || !strings.HasPrefix(path, "parley") {
			continue
		}
		use := "var _ = p." + selector
		if _, isType := object.(*types.TypeName); isType && hasMembers {
			use = fmt.Sprintf("var v p.%s\nvar _ = v.%s", first, members)
		} else if isType {
			use = "var _ p." + first
		}
		files = append(files, fmt.Sprintf("package main\nimport p %q\n%s", path, use))
	}
	return files
}

// file gives declarations the imports and variables that they use. Of two packages with one name, it takes that with the shorter path.
func (api goAPI) file(declarations string) string {
	text, imports := usualVariables+"\n"+declarations, map[string]string{}
	for path, p := range api {
		if other, isTaken := imports[p.Name()]; strings.Contains(text, p.Name()+".") && (!isTaken || len(path) < len(other)) {
			imports[p.Name()] = path
		}
	}
	header := "package main\n"
	for _, path := range slices.Sorted(maps.Values(imports)) {
		header += fmt.Sprintf("import %q\n", path)
	}
	return header + text
}

// typeErrors returns the errors of a file by their offset.
func (api goAPI) typeErrors(source string) map[int]string {
	files, problems := token.NewFileSet(), map[int]string{}
	file, err := goparser.ParseFile(files, "", source, goparser.SkipObjectResolution)
	if err != nil {
		return map[int]string{0: err.Error()}
	}
	config := types.Config{Importer: api, Error: func(err error) {
		if problem := err.(types.Error); !strings.HasSuffix(problem.Msg, "imported and not used") {
			problems[files.Position(problem.Pos).Offset] = problem.Msg
		}
	}}
	_, _ = config.Check("main", files, []*ast.File{file}, nil) // config.Error has had each error
	return problems
}

var identifierOrPath = regexp.MustCompile(`^"([\w/]+)"|^\W*([\w.]+)`)

// nameAt returns the import path at an offset, or the last name of the selector there.
func nameAt(source string, offset int) string {
	found := identifierOrPath.FindStringSubmatch(source[offset:])
	return found[1] + found[2][strings.LastIndex(found[2], ".")+1:]
}
