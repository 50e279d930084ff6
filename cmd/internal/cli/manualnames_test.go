package cli

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/manual"
	"parley/internal/testkit/reasons"
	"parley/sdk/abi"
)

// namesIn returns the groups of each match in a reference page. Other tests compare those pages with the code.
func namesIn(t *testing.T, page manual.Page, row string, atLeast int) (names []string) {
	for _, match := range regexp.MustCompile(`(?m)^\| `+row).FindAllStringSubmatch(page.Text(), -1) {
		names = append(names, match[1:]...)
	}
	if len(names) < atLeast {
		t.Fatalf("%s has only the names %q", page, names)
	}
	return names
}

func TestTheFirstHitHasEachName(t *testing.T) {
	t.Parallel()
	names := slices.Concat(
		namesIn(t, "reference/config", "`([a-z_.]+)`", 200),
		namesIn(t, "reference/events", "`([a-z_]+)`", 20),
		namesIn(t, "reference/metrics", "`([a-z_.]+)` \\| `([a-z_]+)`", 100),
		namesIn(t, "reference/errors", `([A-Z]\w+)(?: \((\d+)\))? \|`, 60),
		reasons.Declared(t, "../../../internal/model"),
	)
	eachCommand(rootCommand((&app{getenv: os.Getenv}).deps()), func(name string, _ *cobra.Command) { names = append(names, name) })
	for _, function := range abi.Functions {
		names = append(names, function.Name)
	}
	slices.Sort(names)
	for _, name := range slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" }) {
		page, isPage := manual.Find(name) // parley docs then prints that page
		if hits := manual.Search(name); !isPage && len(hits) > 0 {
			page = hits[0].Page
		}
		if page == "" || !strings.Contains(page.Text(), name) {
			t.Errorf("parley docs %s leads to %q, which lacks it", name, page)
		}
	}
}
