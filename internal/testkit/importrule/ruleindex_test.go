package importrule

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the index of rules and the list of public names")

func ruleIndexPath(t *testing.T) string {
	t.Helper()
	return filepath.Join(root(t), "broker", "internal", "brokertest", "rules.md")
}

func readRuleIndex(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(ruleIndexPath(t))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// testFilesByCode returns the test files and conformance suite files that cite each rule code.
func testFilesByCode(files []source) map[string][]string {
	citing := map[string][]string{}
	for _, f := range files {
		if !f.test && !under(f.dir, "broker/internal/brokertest") || f.dir == "internal/testkit/importrule" {
			continue
		}
		for _, c := range codesIn(strings.Join(namesAndComments(f), "\n")) {
			if !slices.Contains(citing[c], f.path) {
				citing[c] = append(citing[c], f.path)
			}
		}
	}
	return citing
}

// generateRuleIndex fills the last column of each row with the files that test the rule.
func generateRuleIndex(index string, citing map[string][]string) (generated string, untested []string) {
	generated = codeRow.ReplaceAllStringFunc(index, func(line string) string {
		row := codeRow.FindStringSubmatch(line)
		var names []string
		for _, file := range slices.Sorted(slices.Values(citing[row[1]])) {
			names = append(names, "`"+strings.TrimPrefix(file, "broker/internal/brokertest/")+"`")
		}
		if names == nil {
			untested = append(untested, row[1])
		}
		return fmt.Sprintf("| %s | %s | %s | %s |", row[1], row[2], row[3], strings.Join(names, ", "))
	})
	return generated, untested
}

// TestEveryRuleHasATest also regenerates the index with -update. A stale list of files does not fail it.
func TestEveryRuleHasATest(t *testing.T) {
	generated, untested := generateRuleIndex(readRuleIndex(t), testFilesByCode(tree(t)))
	for _, c := range untested {
		t.Errorf("no test cites the rule %s in its name or a comment", c)
	}
	if *update {
		if err := os.WriteFile(ruleIndexPath(t), []byte(generated), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRuleIndexIsGenerated(t *testing.T) {
	files := []source{
		example(t, "host/a_test.go", "package p\nfunc TestSM_5_order() {}\n"),
		example(t, "host/a.go", "package p\n// Not a test (SM-7).\n"),
	}
	got, untested := generateRuleIndex("| SM-5 | A. | SB | stale |\n| SM-7 | B. | SB | |\n", testFilesByCode(files))
	if want := "| SM-5 | A. | SB | `host/a_test.go` |\n| SM-7 | B. | SB |  |\n"; got != want || !slices.Equal(untested, []string{"SM-7"}) {
		t.Errorf("got %q with %q untested, want %q with SM-7", got, untested, want)
	}
}
