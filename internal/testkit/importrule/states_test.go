package importrule

import (
	"go/ast"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// page reads a file under docs.
func page(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(t), "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// textsOf returns the values of the string constants of a type.
func textsOf(files []source, dir, name string) []string {
	var texts []string
	for _, f := range files {
		if f.dir != dir || f.test {
			continue
		}
		ast.Inspect(f.file, func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || len(spec.Values) != 1 {
				return true
			}
			typ, _ := spec.Type.(*ast.Ident)
			text, _ := spec.Values[0].(*ast.BasicLit)
			if typ != nil && typ.Name == name && text != nil && text.Kind == token.STRING {
				texts = append(texts, strings.Trim(text.Value, `"`))
			}
			return true
		})
	}
	return texts
}

// stateRow matches a table row that explains a state.
var stateRow = regexp.MustCompile("(?m)^\\| `(\\w+)` \\|")

// TestEveryStateIsDocumented compares docs/reference/states.md with the states of queues, messages, conversations and activation.
func TestEveryStateIsDocumented(t *testing.T) {
	var states, documented []string
	files := tree(t)
	for _, of := range [][2]string{{"broker", "QueueStatus"}, {"broker", "Status"}, {"broker", "State"}, {"host", "State"}} {
		texts := textsOf(files, of[0], of[1])
		if len(texts) < 3 {
			t.Fatalf("%s.%s: found %q only", of[0], of[1], texts)
		}
		states = append(states, texts...)
	}
	for _, row := range stateRow.FindAllStringSubmatch(page(t, "reference/states.md"), -1) {
		documented = append(documented, row[1])
	}
	slices.Sort(states)
	slices.Sort(documented)
	if d := cmp.Diff(states, documented); d != "" {
		t.Errorf("states (-in the code +in docs/reference/states.md):\n%s", d)
	}
}
