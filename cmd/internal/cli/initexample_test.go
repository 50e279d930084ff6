package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/tier"
)

func TestInitNamesTheQueueAfterTheFolder(t *testing.T) {
	t.Parallel()
	for folder, queue := range map[string]string{"billing": "billing", "My Shop_v1.2": "my-shop-v1-2", "2027": "shop", "läden": "shop", "parley": "shop"} {
		s, dir := cli{t, "", "shop"}, filepath.Join(t.TempDir(), folder)
		s.must("init", dir, "--lang", "go")
		for file, want := range map[string]string{"parley.yaml": "- name: " + queue + "\n", "go.mod": "example.com/" + queue + "\n", "worker/checkout.go": `"` + queue + `"`} {
			if text, _ := os.ReadFile(filepath.Join(dir, file)); !strings.Contains(string(text), want) {
				t.Errorf("%s of %q lacks %q", file, folder, want)
			}
		}
	}
}

func TestInitRejectsAnExampleThatItLacks(t *testing.T) {
	t.Parallel()
	s := cli{t, "", "shop"}
	s.refused(2, []string{"init", t.TempDir(), "--example", "bank"}, `no example "bank"`)
	s.refused(2, []string{"init", t.TempDir(), "--example", "shop", "--lang", "python"}, "typescript and in go")
}

// The page test of the guide runs the tests of the TypeScript shop.
func TestInitWritesTheWholeTypeScriptShop(t *testing.T) {
	t.Parallel()
	dir, source := t.TempDir(), filepath.Join("..", "..", "..", "plugins", "examples", "shop")
	cli{t, "", "shop"}.must("init", dir, "--example", "shop")
	tracked, err := exec.Command("git", "-C", source, "ls-files", ":!README.md", ":!.gitignore").Output()
	if err != nil || len(tracked) == 0 {
		t.Fatal("git lists no files: ", err)
	}
	for file := range strings.FieldsSeq(string(tracked)) {
		want, _ := os.ReadFile(filepath.Join(source, file))
		if got, err := os.ReadFile(filepath.Join(dir, file)); err != nil || string(got) != string(want) {
			t.Errorf("%s differs from the example's: %v", file, err)
		}
	}
}

func TestTheGoShopPassesItsTests(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	s, dir := cli{t, "", "shop"}, t.TempDir()
	s.must("init", dir, "--lang", "go", "--example", "shop")
	s.must("plugin", "test", filepath.Join(dir, "worker"))
	binary, err := compiled.Parley(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	tests := exec.CommandContext(t.Context(), "go", "test", "-v", "./...")
	tests.Dir, tests.Env = dir, append(os.Environ(), "PARLEY_BINARY="+binary, "SHOP_DB="+pgtest.Start(t).NewDatabase(t, "").OwnerURL)
	if output, err := tests.CombinedOutput(); err != nil || strings.Count(string(output), "--- PASS") != 4 {
		t.Errorf("%v\n%s", err, output)
	}
}
