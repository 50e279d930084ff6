package watch

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// put writes a file that was changed at that minute.
func put(t *testing.T, file, text string, minute int) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	at := time.Date(2026, 1, 1, 0, minute, 0, 0, time.UTC)
	if err := os.Chtimes(file, at, at); err != nil {
		t.Fatal(err)
	}
}

// TestChanged follows an author through a day.
func TestChanged(t *testing.T) {
	dir := t.TempDir()
	main := filepath.Join(dir, "main.go")
	put(t, main, "one", 1)
	s := New(dir)
	for _, step := range []struct {
		name string
		do   func()
		want []bool // of the looks that follow
	}{
		{"at first", func() {}, []bool{true, false, false}},
		{"a file is written", func() { put(t, main, "two", 2) }, []bool{false, true, false}},
		{"one is put in its place", func() {
			put(t, filepath.Join(dir, ".main.go.swp"), "six", 3)
			if err := os.Rename(filepath.Join(dir, ".main.go.swp"), main); err != nil {
				t.Fatal(err)
			}
		}, []bool{false, true, false}},
		{"a file comes below", func() { put(t, filepath.Join(dir, "price", "price.go"), "x", 4) }, []bool{false, true, false}},
		{"it goes again", func() { _ = os.RemoveAll(filepath.Join(dir, "price")) }, []bool{false, true, false}},
		{"what is no source changes", func() {
			for _, name := range []string{"main.go~", ".git/index", "p.wasm", "target/x.rs", "node_modules/a/b.js"} {
				put(t, filepath.Join(dir, name), "x", 5)
			}
		}, []bool{false, false}},
		{"a file is written and taken back", func() { put(t, main, "seven", 6); s.Changed(); put(t, main, "six", 3) }, []bool{false, false}},
	} {
		step.do()
		for i, want := range step.want {
			if got := s.Changed(); got != want {
				t.Errorf("%s, look %d: got %v, want %v", step.name, i+1, got, want)
			}
		}
	}
}

// TestASavedHalf: while files change from look to look, nothing is said.
func TestASavedHalf(t *testing.T) {
	file := filepath.Join(t.TempDir(), "p.wasm")
	s := New(file)
	s.Changed()
	for minute := range 5 {
		if put(t, file, "x", minute); s.Changed() {
			t.Fatalf("a file that changes still was told at look %d", minute+1)
		}
	}
	if !s.Changed() {
		t.Error("a module that came was not told")
	}
}

func TestLinksAreFollowed(t *testing.T) {
	link := func(to, in string) string {
		path := filepath.Join(in, "link")
		if err := os.Symlink(to, path); err != nil {
			t.Fatal(err)
		}
		return path
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "main.go")
	link(dir, dir) // a circle
	for what, path := range map[string]string{
		"a folder":        link(dir, t.TempDir()),
		"a file":          link(file, t.TempDir()),
		"a folder inside": filepath.Dir(link(dir, t.TempDir())),
		"a file inside":   filepath.Dir(link(file, t.TempDir())),
	} {
		put(t, file, "one", 1)
		s := New(path)
		s.Changed()
		put(t, file, "two", 2)
		if s.Changed(); !s.Changed() {
			t.Errorf("%s that is a link: the change was not told", what)
		}
	}
}
