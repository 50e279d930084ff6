package importrule

import (
	"go/ast"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	publicFile        = "public.txt"
	maxPublicPackages = 13
	maxPublicNames    = 800
)

// isPublic reports whether another module can import the package of a file. The SDK and the examples have rules of their own.
func isPublic(f source) bool {
	return f.file.Name.Name != "main" && !slices.Contains(strings.Split(f.dir, "/"), "internal") && !under(f.dir, "sdk") && !under(f.dir, "plugins")
}

// publicNames returns the exported names of each public package, without members.
func publicNames(files []source) map[string][]string {
	names := map[string][]string{}
	for _, f := range files {
		if f.test || !isPublic(f) {
			continue
		}
		declared := names[f.dir]
		for _, decl := range f.file.Decls {
			for _, name := range declaredBy(decl) {
				if name.IsExported() {
					declared = append(declared, name.Name)
				}
			}
		}
		names[f.dir] = slices.Compact(slices.Sorted(slices.Values(declared)))
	}
	return names
}

func declaredBy(decl ast.Decl) (names []*ast.Ident) {
	switch d := decl.(type) {
	case *ast.FuncDecl:
		if d.Recv == nil {
			names = append(names, d.Name)
		}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch s := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, s.Name)
			case *ast.ValueSpec:
				names = append(names, s.Names...)
			}
		}
	}
	return names
}

func TestEachPublicNameIsADecision(t *testing.T) {
	names := publicNames(tree(t))
	var list []string
	for _, dir := range slices.Sorted(maps.Keys(names)) {
		for _, name := range names[dir] {
			list = append(list, path.Join(module, dir)+"."+name)
		}
	}
	if len(names) > maxPublicPackages || len(list) > maxPublicNames {
		t.Errorf("%d packages and %d names are public; the limits are %d and %d", len(names), len(list), maxPublicPackages, maxPublicNames)
	}
	if *update {
		if err := os.WriteFile(publicFile, []byte(strings.Join(list, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	decided, err := os.ReadFile(publicFile)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.Fields(string(decided)), list); diff != "" {
		t.Errorf("the public names have changed. Put what users do not need below internal, or else run this test with -update:\n%s", diff)
	}
}

func TestEachPublicPackageHasARunnableExample(t *testing.T) {
	files := tree(t)
	for dir := range publicNames(files) {
		if !slices.ContainsFunc(files, func(f source) bool { return f.dir == dir && f.test && hasOutputComment(f) }) {
			t.Errorf("package %s has no example with an Output comment", path.Join(module, dir))
		}
	}
}

func hasOutputComment(f source) bool {
	return slices.ContainsFunc(f.file.Comments, func(c *ast.CommentGroup) bool { return strings.HasPrefix(c.Text(), "Output:") })
}

func TestPublicNamesAreFound(t *testing.T) {
	const text = "package p\nconst A, b = 1, 2\ntype T int\nfunc (T) Method() {}\nfunc F() {}\n"
	var files []source
	for _, name := range []string{"p/x.go", "p/internal/q/x.go", "q/x_test.go", "sdk/x.go"} {
		files = append(files, example(t, name, text))
	}
	if diff := cmp.Diff(map[string][]string{"p": {"A", "F", "T"}}, publicNames(files)); diff != "" {
		t.Error(diff)
	}
}
