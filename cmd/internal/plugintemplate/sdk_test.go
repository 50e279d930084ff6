package plugintemplate

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

func put(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestUpdateSDK: a plugin in any language gets what is new, loses what is gone, and keeps its own files.
func TestUpdateSDK(t *testing.T) {
	for _, l := range languages {
		dir := filepath.Join(t.TempDir(), "orders")
		if _, err := New(dir, l.name, "orders"); err != nil {
			t.Fatal(err)
		}
		if lang, changed, err := UpdateSDK(dir); lang != l.name || len(changed) > 0 || err != nil {
			t.Errorf("%s: a new plugin is %s and lacks %q, %v", l.name, lang, changed, err)
		}
		var want []string
		for name := range l.sdk() {
			put(t, dir, name, "old")
			want = append(want, name)
		}
		if l.name == "go" {
			put(t, dir, "parley/sdk/older.go", "package sdk\n")
			want = append(want, "parley/sdk/older.go")
		}
		slices.Sort(want)
		if _, changed, err := UpdateSDK(dir); !slices.Equal(changed, want) || err != nil {
			t.Errorf("%s: it changed %q, %v, want %q", l.name, changed, err, want)
		}
		if _, changed, err := UpdateSDK(dir); len(changed) > 0 || err != nil {
			t.Errorf("%s: a second call changed %q, %v", l.name, changed, err)
		}
	}
}

// TestAPluginBecomesAModule: one that parley alone could build is understood by the go command.
func TestAPluginBecomesAModule(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	dir := t.TempDir()
	put(t, dir, "main.go", "package main\n\nimport \"parley/sdk\"\n\nfunc init() { sdk.Handle(func(*sdk.Unit) error { return nil }) }\n\nfunc main() {}\n")
	if _, changed, err := UpdateSDK(dir); err != nil || !slices.Contains(changed, "go.mod") {
		t.Fatalf("it changed %q, %v", changed, err)
	}
	cmd := exec.Command("go", "vet", ".")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOPROXY=off", "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("go vet: %v\n%s", err, out)
	}
	put(t, dir, "go.mod", "module example.com/orders\n\ngo 1.24\n")
	if _, _, err := UpdateSDK(dir); err == nil || !strings.Contains(err.Error(), "go mod edit") {
		t.Errorf("a module without the SDK: got %v", err)
	}
	if err := os.Remove(filepath.Join(dir, "go.mod")); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("go.mod", filepath.Join(dir, "go.mod")); err != nil {
		t.Fatal(err)
	}
	if _, _, err := UpdateSDK(dir); err == nil || !strings.Contains(err.Error(), "go.mod cannot be read") {
		t.Errorf("a go.mod that cannot be read: got %v", err)
	}
	if _, _, err := UpdateSDK(t.TempDir()); err == nil || !strings.Contains(err.Error(), "contains no plugin") {
		t.Errorf("an empty folder: got %v", err)
	}
}

// TestAPartOfAModuleStaysOne: with a go.mod of its own it would find no other package of its module.
func TestAPartOfAModuleStaysOne(t *testing.T) {
	dir := t.TempDir()
	plugin := filepath.Join(dir, "plugins", "orders")
	if err := os.MkdirAll(plugin, 0o700); err != nil {
		t.Fatal(err)
	}
	put(t, dir, "go.mod", "module example.com/shop\n\ngo 1.24\n")
	put(t, plugin, "main.go", "package main\n\nfunc main() {}\n")
	if _, changed, err := UpdateSDK(plugin); len(changed) > 0 || err == nil || !strings.Contains(err.Error(), "is part of the Go module in "+dir) {
		t.Errorf("it changed %q, %v", changed, err)
	}
	if left, err := os.ReadDir(plugin); err != nil || len(left) != 1 {
		t.Errorf("it left %v, %v", left, err)
	}
}

// TestTheSDKStaysWhereItIs: an update beside the copy that a plugin imports would change nothing for it.
func TestTheSDKStaysWhereItIs(t *testing.T) {
	for main, copied := range map[string]string{"src/main.zig": "src/parley.zig", "index.ts": "parley.ts", "main.c": "src/parley.h"} {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, "src"), 0o700); err != nil {
			t.Fatal(err)
		}
		put(t, dir, main, "")
		put(t, dir, "package.json", "{}")
		put(t, dir, copied, "old")
		if _, changed, err := UpdateSDK(dir); !slices.Equal(changed, []string{copied}) || err != nil {
			t.Errorf("%s: it changed %q, %v, want %s", main, changed, err, copied)
		}
	}
}
