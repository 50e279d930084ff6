package importrule

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"testing"
)

// storeName matches the names that this code gives to the store, to one of its readers, and to a database.
var storeName = regexp.MustCompile(`(?i)^(rd|reader|readers|broker|store|hosts|maintainer|waker|recovery|database)$`)

// assertsFreely are the folders of test code, which may wrap the store.
var assertsFreely = []string{"broker/internal/brokertest", "internal/testkit", "test", "bench", "compat"}

// storeAssertions are the places that ask the store for a method at run time. After a rename such code still compiles, and skips its safeguard.
func storeAssertions(f source) (places []string) {
	if f.test || slices.ContainsFunc(assertsFreely, func(dir string) bool { return under(f.dir, dir) }) {
		return nil
	}
	ast.Inspect(f.file, func(n ast.Node) bool {
		assertion, ok := n.(*ast.TypeAssertExpr)
		if !ok {
			return true
		}
		operand := assertion.X
		if field, ok := operand.(*ast.SelectorExpr); ok {
			operand = field.Sel
		}
		if storeName.MatchString(types.ExprString(operand)) {
			places = append(places, f.at(n))
		}
		return true
	})
	return places
}

func TestTheStoresMethodsAreDeclared(t *testing.T) {
	for _, f := range tree(t) {
		for _, at := range storeAssertions(f) {
			t.Errorf("%s finds a method of the store by type assertion: declare it in the interface that the package takes", at)
		}
	}
}

func TestAssertionsOnTheStoreAreFound(t *testing.T) {
	for _, tc := range []struct {
		path, statement string
		want            int
	}{
		{"host/x.go", "_, ok := rd.(memoryShare)", 1},
		{"internal/runner/postgres/x.go", "_, ok := d.broker.(fencer)", 1},
		{"internal/workflow/x.go", "_, ok := e.Store.(interface{ Ping() })", 1},
		{"host/x.go", "switch cfg.Readers.(type) {}", 1},
		{"host/x.go", "_, ok := p.runner.(Bounded)", 0},
		{"host/x_test.go", "_, ok := rd.(memoryShare)", 0},
	} {
		if got := storeAssertions(example(t, tc.path, "package p\nfunc f() { "+tc.statement+" }\n")); len(got) != tc.want {
			t.Errorf("%s in %s: got %q, want %d", tc.statement, tc.path, got, tc.want)
		}
	}
}
