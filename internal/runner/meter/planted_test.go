package meter_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

// planted are faults of this package that the random programs must find.
var planted = map[string]struct{ file, right, wrong string }{
	"a leaf's price is dropped": {"body.go", "cost += int64(d.leaf[i.index])", "cost += 0 * int64(d.leaf[i.index])"},
	"memory.copy is not charged": {
		"opcode.go", "{0x0a, 0x0a, opcode{immTwoMem, classBulk}}", "{0x0a, 0x0a, opcode{immTwoMem, classPlain}}",
	},
	"the branch of else is not paid for": {
		"body.go", "b.charge(top, i, d.cost(b, i))", "if top.op != opElse { b.charge(top, i, d.cost(b, i)) }",
	},
	"a branch is forgotten":                        {"paths.go", "b.blocks[depth].op != opLoop {", "b.blocks[depth].op == opLoop {"},
	"an imported function in a table has no thunk": {"layout.go", "return l.thunkOf[f]", "return f"},
	"a long copy upwards goes downwards": {
		"pieces.go", `e.code("\x20\x00\x20\x01\x4d\x04\x40\x03\x40")`, `e.code("\x41\x00\x04\x40\x03\x40")`,
	},
}

var seedFound = regexp.MustCompile(`seed \d+[^\n]{0,200}`)

// TestPlantedFaultsAreFound builds this package with each fault, and has FuzzDifferential fail on its seeds.
func TestPlantedFaultsAreFound(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	for name, f := range planted {
		t.Run(name, func(t *testing.T) {
			source, err := os.ReadFile(f.file)
			if err != nil {
				t.Fatal(err)
			}
			if strings.Count(string(source), f.right) != 1 {
				t.Fatalf("%s does not have once what is to be spoiled: %s", f.file, f.right)
			}
			list := overlay(t, f.file, strings.Replace(string(source), f.right, f.wrong, 1))
			run := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", list, "-failfast", "-run", "^FuzzDifferential$", ".")
			said, err := run.CombinedOutput()
			found := seedFound.Find(said)
			if err == nil || found == nil {
				t.Fatalf("got %v, want a seed that fails\n%.2000s", err, said)
			}
			t.Logf("found by %s", found)
		})
	}
}

// overlay is a file that has the go command read text in place of a file of this folder.
func overlay(t *testing.T, file, text string) string {
	t.Helper()
	original, err := filepath.Abs(file)
	if err != nil {
		t.Fatal(err)
	}
	spoiled, list := filepath.Join(t.TempDir(), file), filepath.Join(t.TempDir(), "overlay.json")
	content, err := json.Marshal(map[string]any{"Replace": map[string]string{original: spoiled}})
	if err != nil {
		t.Fatal(err)
	}
	for name, b := range map[string][]byte{spoiled: []byte(text), list: content} {
		if err := os.WriteFile(name, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return list
}
