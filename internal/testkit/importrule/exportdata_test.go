package importrule

import (
	"bytes"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// A package compiles the generic code of every type that it can reach, also through unexported fields and methods of other
// packages. For these types that takes seconds, so their owners keep them behind interfaces.
var expensiveTypes = []struct {
	name   string
	symbol string // is in the archive of each package that compiles the type's generic code
	owners []string
}{
	{"the metric SDK's Reader", "sdk/metric.(*cache[go.shape", []string{"tracing"}},
}

func TestExpensiveTypesStayWithTheirOwners(t *testing.T) {
	list := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", module+"/cmd/runtime")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		pkg, ours := strings.CutPrefix(path, module+"/")
		if !ours {
			continue
		}
		archive, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, expensive := range expensiveTypes {
			compiles, owns := bytes.Contains(archive, []byte(expensive.symbol)), slices.Contains(expensive.owners, pkg)
			if compiles && !owns {
				t.Errorf("%s can reach %s: put the field, parameter or result behind an interface", pkg, expensive.name)
			}
			if owns && !compiles {
				t.Errorf("%s no longer has the symbol of %s: update expensiveTypes", pkg, expensive.name)
			}
		}
	}
}
