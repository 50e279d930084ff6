package watch

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestList(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var l List
	check := func(name, text string, want bool) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := [...]bool{l.Changed(), l.Changed(), l.Changed()}; got != [...]bool{false, want, false} {
			t.Errorf("after writing %q to %s, three polls report %v", text, name, got)
		}
	}
	l.Set([]string{dir, filepath.Join(dir, ".secret")}, time.Time{})
	check(".swap", "", false)
	check(".secret", "new", true)
	check(".secret", "changed", true)
	check("other", "new", true)
	check("other", "only its name counts", false)

	l.Set([]string{filepath.Join(dir, "other")}, time.Now().Add(-time.Hour)) // it was written during that build
	check(".swap", "", true)
}

func TestSourceIgnoresAFolder(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	s := New(filepath.Dir(data))
	s.Ignore(data)
	s.Changed()
	if err := os.WriteFile(filepath.Join(data, "dump.rdb"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if first, second := s.Changed(), s.Changed(); first || second {
		t.Error("a file in the ignored folder counts as a change")
	}
}
