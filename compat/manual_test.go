//go:build compat

package compat

import (
	"os/exec"
	"path"
	"strings"
	"testing"
)

// Errors and alerts of a release name its pages, by path or by a name that only one of them had.
func TestReleasedPageNamesPrintAPage(t *testing.T) {
	eachOf(t, since(third), func(t *testing.T, old *build) {
		list, err := exec.Command(need(t, old.binary), "docs").Output()
		check(t, err)
		pagesNamed := map[string]int{}
		for line := range strings.Lines(string(list)) {
			page := strings.Fields(line)[0]
			pagesNamed[path.Base(page)]++
			pagesNamed[page] = 1
		}
		if pagesNamed["filters"] != 1 {
			t.Fatalf("the release lists:\n%s", list)
		}
		for name, pages := range pagesNamed {
			if pages > 1 {
				continue
			}
			if text, err := exec.Command(need(t, current.binary), "docs", name).Output(); !strings.HasPrefix(string(text), "# ") {
				t.Errorf("parley docs %s: %v\n%s", name, err, text)
			}
		}
	})
}
