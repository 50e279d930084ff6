package plugintemplate

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/plugin/cases"
	"parley/internal/plugin/manifest"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

// TestGo: a new plugin in Go is a module that the go command understands, without this repository and without a network.
func TestGo(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	dir := filepath.Join(t.TempDir(), "orders")
	files, err := New(dir, "go", "orders")
	if want := []string{".gitignore", "README.md", "cases/greetings.yaml", "go.mod", "main.go", "main_test.go", "plugin.yaml"}; err != nil || !slices.Equal(files, want) {
		t.Fatalf("got %q, %v, want %q", files, err, want)
	}
	for _, args := range [][]string{{"build", "-o", os.DevNull, "."}, {"vet", "./..."}, {"test", "./..."}, {"mod", "tidy", "-diff"}} {
		cmd := exec.Command("go", args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOPROXY=off", "GOWORK=off")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("go %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// casesHold runs the cases of a plugin.
func casesHold(t *testing.T, dir string, code []byte) {
	t.Helper()
	files, err := cases.Find(filepath.Join(dir, cases.Folder))
	if err != nil {
		t.Fatal(err)
	}
	r, err := cases.Open(code, compiled.Dir(), func(*config.Plugin) (guest.Options, error) { return guest.Options{}, nil })
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	ran := 0
	for _, f := range files {
		err := r.Each(t.Context(), f, func(string) bool { return true }, func(res *cases.Result) {
			if ran++; len(res.Differences) > 0 {
				t.Errorf("%s: %+v", res.Case.Name, res.Differences)
			}
		})
		if err != nil {
			t.Error(err)
		}
	}
	if ran < 2 {
		t.Errorf("%d cases ran", ran)
	}
	if m, err := manifest.Of(code); err != nil || m == nil || m.Name != "orders" {
		t.Errorf("the module has the manifest %+v, %v", m, err)
	}
}

// TestTheStandInIsReplaced: nothing in a new plugin tells of its template.
func TestTheStandInIsReplaced(t *testing.T) {
	for _, lang := range Languages() {
		dir := filepath.Join(t.TempDir(), "p")
		files, err := New(dir, lang, "orders")
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			text, err := os.ReadFile(filepath.Join(dir, file))
			if err != nil || strings.Contains(file+string(text), standIn) || strings.HasSuffix(file, ".template") {
				t.Errorf("%s: %s holds %s, or cannot be read: %v", lang, file, standIn, err)
			}
		}
		if readme, err := os.ReadFile(filepath.Join(dir, "README.md")); err != nil || !strings.HasPrefix(string(readme), "# orders\n") {
			t.Errorf("%s: README.md begins %.20q, %v", lang, readme, err)
		}
	}
}

func TestRefusals(t *testing.T) {
	dir := t.TempDir()
	for name, tc := range map[string]struct{ dir, lang, plugin, want string }{
		"a folder that is there":   {dir, "go", "orders", "was not overwritten"},
		"no folder above":          {filepath.Join(dir, "none", "orders"), "go", "orders", "cannot be created"},
		"an unknown language":      {filepath.Join(dir, "p"), "gp", "orders", `did you mean "go"`},
		"no name":                  {filepath.Join(dir, "p"), "go", "", "use a letter followed by"},
		"a name that is a path":    {filepath.Join(dir, "p"), "go", "a/b", "use a letter followed by"},
		"a name that is an option": {filepath.Join(dir, "p"), "go", "-v", "use a letter followed by"},
		"a reserved device name":   {filepath.Join(dir, "p"), "go", "Aux", "a reserved device name"},
		"a name without end":       {filepath.Join(dir, "p"), "go", strings.Repeat("a", maxName+1), "64 characters"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := New(tc.dir, tc.lang, tc.plugin); !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want ErrInvalid with %q", err, tc.want)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
				t.Errorf("it left %v, %v", left, err)
			}
		})
	}
}
