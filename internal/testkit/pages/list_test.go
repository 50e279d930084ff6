package pages

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// link finds the files that a page links to.
var link = regexp.MustCompile(`\]\(([^)#:]+)(#[^)]*)?\)`)

// links are the files that a page links to.
func links(t *testing.T, path string) []string {
	t.Helper()
	var all []string
	for _, found := range link.FindAllStringSubmatch(read(t, path), -1) {
		all = append(all, filepath.Join(filepath.Dir(path), found[1]))
	}
	return all
}

// part finds links to a heading, and heading the headings that they may name.
var (
	part    = regexp.MustCompile(`\]\(([^)#:]*)#([^)]+)\)`)
	heading = regexp.MustCompile("(?m)^#+ (.+)$")
	unnamed = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// lostParts are the links of a page at path to headings that are not there.
func lostParts(t *testing.T, path string) (lost []string) {
	t.Helper()
	for _, found := range part.FindAllStringSubmatch(read(t, path), -1) {
		to := path
		if found[1] != "" {
			to = filepath.Join(filepath.Dir(path), found[1])
		}
		there := slices.ContainsFunc(heading.FindAllStringSubmatch(read(t, to), -1), func(h []string) bool {
			return strings.ReplaceAll(unnamed.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == found[2]
		})
		if !there {
			lost = append(lost, found[1]+"#"+found[2])
		}
	}
	return lost
}

func TestLostPartsAreFound(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte("[a](#it-is-off) [b](page.md#it-is-off) [c](#it-is-on)\n\n## It is `OFF`!\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := lostParts(t, path); !slices.Equal(got, []string{"#it-is-on"}) {
		t.Errorf("got %q, want [#it-is-on]", got)
	}
}

// TestLinks: what a page links to is there, and docs/README.md links to every page but the internals, which CONTRIBUTING.md lists.
func TestLinks(t *testing.T) {
	tree, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	list := filepath.Join(tree, "docs", "README.md")
	for _, path := range documents(t, tree) {
		for _, to := range links(t, path) {
			if _, err := os.Stat(to); err != nil {
				t.Errorf("%s links to nothing: %v", path, err)
			}
		}
		for _, lost := range lostParts(t, path) {
			t.Errorf("%s links to a heading that is not there: %s", path, lost)
		}
		index := list
		if filepath.Base(filepath.Dir(path)) == "internals" {
			index = filepath.Join(tree, "CONTRIBUTING.md")
		}
		if path != list && path != filepath.Join(tree, "README.md") && !slices.Contains(links(t, index), path) {
			t.Errorf("%s is not in %s", path, index)
		}
	}
}
