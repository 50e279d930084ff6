package pluginbuild

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/plugin/manifest"
	"parley/internal/runner/packed"
)

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestRefusals(t *testing.T) {
	dir, broken := t.TempDir(), t.TempDir()
	write(t, filepath.Join(broken, "main.go"), "package main\n\nfunc main() { return 5 }\n")
	write(t, filepath.Join(dir, "file"), "")
	for name, tc := range map[string]struct{ dir, want string }{
		"a folder that is not there":    {filepath.Join(dir, "none"), "it does not exist"},
		"a file":                        {filepath.Join(dir, "file"), "it is not a folder"},
		"a folder without a plugin":     {dir, "it contains no plugin: give a folder with Go files, Cargo.toml"},
		"a program that does not build": {broken, "does not compile: ./main.go:3:22: too many return values"},
	} {
		t.Run(name, func(t *testing.T) {
			code, err := Compile(t.Context(), tc.dir)
			if !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("got %v, want ErrInvalid with %q on one line", err, tc.want)
			}
			if code != nil {
				t.Error("a refused build returned a module")
			}
		})
	}
}

func TestEndedContext(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "main.go"), "package main\n\nfunc main() {}\n")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Compile(ctx, dir); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// TestManifestInModule: the plugin.yaml of a folder is in its module, and a wrong one is refused before anything is compiled.
func TestManifestInModule(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "main.go"), "package main\n\nfunc main() {}\n")
	write(t, filepath.Join(dir, "plugin.yaml"), "name: mine\n")
	code, err := Compile(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	if m, err := manifest.Of(code); err != nil || m == nil || m.Name != "mine" {
		t.Errorf("got %+v, %v", m, err)
	}
	write(t, filepath.Join(dir, "main.go"), "package main\n\nfunc main() { return 5 }\n")
	write(t, filepath.Join(dir, "plugin.yaml"), "nme: mine\n")
	if _, err := Compile(t.Context(), dir); !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), `plugin.yaml:1: unknown key "nme"; did you mean "name"?`) {
		t.Errorf("got %v", err)
	}
}

// TestAManifestIsNeverOverlooked: without it a plugin may do more than its author wants.
func TestAManifestIsNeverOverlooked(t *testing.T) {
	for name, want := range map[string]string{"plugin.yml": "plugin.yml is ignored: rename it to plugin.yaml", "plugin.yaml": "plugin.yaml cannot be read"} {
		dir := t.TempDir()
		if err := os.Symlink("nowhere", filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
		if m, err := Manifest(dir); !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %+v, %v, want %s", name, m, err, want)
		}
	}
}

func TestHiddenFilesArePackedOnlyIfNamed(t *testing.T) {
	dir := folder(t, map[string]string{
		"assets/.env": "", "assets/.git/HEAD": "", "assets/.git/.lock": "", "assets/icons/.key": "", "assets/logo.svg": "", "p.wasm": "\x00asm\x01\x00\x00\x00",
	})
	for files, want := range map[string]string{
		"assets":                    "logo.svg",
		"assets/*":                  "logo.svg",
		"assets, ./assets/.env":     ".env logo.svg",
		"assets/.git":               ".git/HEAD",
		"assets/.git/*":             ".git/HEAD",
		"assets/.*":                 ".env .git/HEAD",
		"assets/*/.*":               "icons/.key",
		"assets/.git/.lock, assets": ".git/.lock logo.svg",
	} {
		write(t, filepath.Join(dir, "plugin.yaml"), "name: p\nmodule: p.wasm\nfiles: ["+files+"]")
		code, err := Compile(t.Context(), dir)
		var got []string
		for _, name := range []string{".env", ".git/HEAD", ".git/.lock", "icons/.key", "logo.svg"} {
			if bytes.Contains(packed.Section(code, packed.FilesSection), []byte("assets/"+name)) {
				got = append(got, name)
			}
		}
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s packs %q, %v; want %s", files, got, err, want)
		}
	}
}
