//go:build compat

package compat

import (
	"flag"
	"log"
	"slices"
	"testing"

	"parley/internal/testkit/pgtest"
)

// To add a release, name its commit here, in lastRelease of test/swarm and in docs/upgrading.md. The number is its latest storage format.
var (
	first    = release("0b9ef68", 1)
	second   = release("eba9ce2", 1)
	third    = release("bcae6ed7", 2)
	fourth   = release("cf3bcd95", 4)
	fifth    = release("9b772af9", 4)
	sixth    = release("3539b80c", 4)
	seventh  = release("b9948d13", 4)
	eighth   = release("0cf6cbb4", 4)
	ninth    = release("41a1c996", 4)
	tenth    = release("851480e8", 4)
	releases = []*build{first, second, third, fourth, fifth, sixth, seventh, eighth, ninth, tenth}
	last     = releases[len(releases)-1]

	selections = map[string][]*build{"last": releases[len(releases)-1:], "older": releases[:len(releases)-1], "all": releases}
	selection  = flag.String("releases", "last", "the releases to build and test: last, older or all")
)

func TestMain(m *testing.M) {
	flag.Parse()
	chosen, isKnown := selections[*selection]
	if !isKnown {
		log.Fatalf("-releases is %q: set it to last, older or all", *selection)
	}
	for _, b := range releases {
		b.isExcluded = !slices.Contains(chosen, b)
	}
	defer pgtest.StopShared()
	m.Run()
}

func TestLastAndOlderMakeAll(t *testing.T) {
	last, older, all := selections["last"], selections["older"], selections["all"]
	if len(last) != 1 || !slices.Equal(slices.Concat(older, last), releases) || !slices.Equal(all, releases) {
		t.Errorf("of %d releases, last has %d, older %d and all %d", len(releases), len(last), len(older), len(all))
	}
}

// since returns a release and all later ones.
func since(oldest *build) []*build { return slices.Clone(releases[slices.Index(releases, oldest):]) }

func selected(builds []*build) []*build {
	return slices.DeleteFunc(slices.Clone(builds), func(b *build) bool { return b.isExcluded })
}

// oldestSelected returns the release whose modules all the selected ones can load.
func oldestSelected(builds []*build) *build { return selected(builds)[0] }

// onlyWith makes a test parallel, and skips it unless one of the releases is selected. It fails a test that no selection would run.
func onlyWith(t *testing.T, builds ...*build) {
	t.Helper()
	if len(builds) == 0 {
		t.Fatal("the test applies to no release")
	}
	if len(selected(builds)) == 0 {
		t.Skipf("-releases=%s excludes the releases of this test", *selection)
	}
	t.Parallel()
}

func eachRelease(t *testing.T, test func(t *testing.T, old *build)) { eachOf(t, releases, test) }

func eachOf(t *testing.T, builds []*build, test func(t *testing.T, old *build)) {
	onlyWith(t, builds...)
	for _, old := range selected(builds) {
		t.Run(old.name, func(t *testing.T) {
			t.Parallel()
			test(t, old)
		})
	}
}
