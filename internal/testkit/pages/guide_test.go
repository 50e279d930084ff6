package pages

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

func inGuide(path string) bool { return filepath.Base(filepath.Dir(path)) == "guide" }

func editsTheShop(path string) bool {
	return inGuide(path) || slices.Contains([]string{"configuration.md", "changes.md"}, filepath.Base(path))
}

// followGuide runs the guide's pages in one session, and compares the reader's project with the example.
func followGuide(t *testing.T, tree string, env []string) {
	servers := []string{"PARLEY_REDIS=" + redistest.Borrow(t).URL(), "SHOP_DB=" + pgtest.Start(t).URL("postgres", "postgres")}
	s := startShell(t, t.TempDir(), 3*patience, slices.Concat(env, servers)...)
	paths := slices.DeleteFunc(documents(t, tree), func(path string) bool { return !inGuide(path) })
	for i, path := range paths {
		p, err := readPage(path)
		if err != nil {
			t.Fatal(err)
		}
		if i+1 < len(paths) && !slices.Contains(links(t, path), paths[i+1]) {
			t.Errorf("%s does not link to the next page", path)
		}
		start := time.Now()
		follow(t, p, s)
		t.Logf("%s took %v", filepath.Base(path), time.Since(start).Round(time.Second))
	}
	compareProjects(t, s.dir(t), filepath.Join(tree, "plugins", "examples", "shop"))
}

func compareProjects(t *testing.T, reader, example string) {
	t.Helper()
	written, kept := sources(t, reader), sources(t, example)
	written["parley.yaml"] = randomSuffix.ReplaceAllString(written["parley.yaml"], "$1")
	for name, text := range written {
		switch {
		case kept[name] == text:
		case *update:
			if err := (&edit{file: name, text: text}).apply(example); err != nil {
				t.Error(err)
			}
		default:
			t.Errorf("the guide ends with this %s:\n%s\nbut the example has:\n%s", name, text, kept[name])
		}
		delete(kept, name)
	}
	for name := range kept {
		t.Errorf("the example has %s, which the guide does not write", name)
	}
}

// randomSuffix matches the name that parley init gives a config file.
var randomSuffix = regexp.MustCompile(`(?m)^(name: shop)-\w{6}\b`)

// notCompared matches what tools generate in a project, and the README, of which the example has its own.
var notCompared = regexp.MustCompile(`^(README\.md|\.env|\.parley|node_modules|package-lock\.json|parley-sdk|dist|\w+\.(log|wasm))$`)

// sources returns the text of a project's files by path.
func sources(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch skip := notCompared.MatchString(name); {
		case err != nil:
			return err
		case skip && d.IsDir():
			return fs.SkipDir
		case !skip && !d.IsDir():
			all[name] = read(t, filepath.Join(dir, name))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
