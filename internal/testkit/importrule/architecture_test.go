package importrule

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var quotedName = regexp.MustCompile("`([^`]+)`")

// rowsOf returns the number of each package's row in the tables of a section.
func rowsOf(page, heading, folder string) map[string]int {
	_, section, _ := strings.Cut(page, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := map[string]int{}
	for number, line := range strings.Split(section, "\n") {
		if cells := strings.Split(line, "|"); strings.HasPrefix(line, "| `") {
			for _, name := range quotedName.FindAllStringSubmatch(cells[1], -1) {
				rows[folder+name[1]] = number
			}
		}
	}
	return rows
}

// rowOf finds a package by its name, or else by the nearest folder above it. FOLDER/* stands for the packages below one that has its own row.
func rowOf(rows map[string]int, dir string) (row int, found bool) {
	if dir == "." {
		dir = module
	}
	for ; dir != "."; dir = path.Dir(dir) {
		for _, name := range []string{dir, path.Dir(dir) + "/*"} {
			if row, found = rows[name]; found {
				return row, true
			}
		}
	}
	return 0, false
}

// importsAgainstRows checks the files below folder, and their imports that are below it too.
func importsAgainstRows(files []source, rows map[string]int, folder string) (bad []string) {
	for _, f := range files {
		if l, _ := layerOf(f.dir); f.test || slices.Contains(testOnly, l.dir) || !strings.HasPrefix(f.dir, folder) {
			continue
		}
		own, found := rowOf(rows, f.dir)
		if !found {
			bad = append(bad, f.dir+" has no row")
		}
		for _, imported := range f.imports() {
			target, isOurs := strings.CutPrefix(imported, module+"/")
			if row, found := rowOf(rows, target); (isOurs || imported == module) && found && row < own {
				bad = append(bad, f.dir+" imports "+target+", whose row is earlier")
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(bad)))
}

func TestImportsFollowTheArchitecturePage(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root(t), "docs/internals/architecture.md"))
	if err != nil {
		t.Fatal(err)
	}
	files := tree(t)
	for heading, folder := range map[string]string{"Packages": "", "Inside the Redis broker": inRedis} {
		rows := rowsOf(string(page), heading, folder)
		for name := range rows {
			if _, err := os.Stat(filepath.Join(root(t), strings.TrimSuffix(name, "/*"))); err != nil && name != module {
				t.Errorf("architecture.md has a row for %s, which does not exist", name)
			}
		}
		for _, problem := range importsAgainstRows(files, rows, folder) {
			t.Errorf("architecture.md: %s", problem)
		}
	}
}

func TestImportsAgainstThePageAreFound(t *testing.T) {
	rows := rowsOf("\n## Packages\n| `internal/server` | |\n| `host`, `api` | |\n", "Packages", "")
	for file, want := range map[string]int{"internal/server/x.go": 0, "host/guest/x.go": 1, "tracing/x.go": 1} {
		f := example(t, file, "package p\nimport (_ \"parley/internal/server/health\"; _ \"parley/api\")\n")
		if got := importsAgainstRows([]source{f}, rows, ""); len(got) != want {
			t.Errorf("%s: %q", file, got)
		}
	}
}
