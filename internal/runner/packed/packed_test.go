package packed

import (
	"archive/tar"
	"bytes"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// folder creates files that contain their names, and links from entries such as "link -> target".
func folder(t *testing.T, names ...string) string {
	dir := filepath.Join(t.TempDir(), "plugin [1]")
	for _, name := range names {
		name, target, isLink := strings.Cut(name, " -> ")
		file := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(file), 0o700))
		if isLink {
			must(t, os.Symlink(target, file))
		} else {
			must(t, os.WriteFile(file, []byte(name), 0o600))
		}
	}
	return dir
}

func TestFilesComeBackFromAModule(t *testing.T) {
	dir := folder(t, "a/é 1", "a/.well-known/x", "a/link -> ../b/1.sql", "a.txt", "b/1.sql", "b/.2.sql", "b/3.txt", "c/[id].html", "c/other")
	entries, _, err := Collect(dir, []string{"c/[id].html", "b/*.sql", "./a/", "a/.well-known", "a/é 1", "a.txt"})
	must(t, err)
	archive, err := Archive(entries)
	must(t, err)
	module, _ := WithSection([]byte(header), FilesSection, []byte("replaced"))
	module, _ = WithSection(module, FilesSection, archive)
	entries, err = Files(module)
	must(t, err)
	var got []string
	for _, e := range entries {
		got = append(got, e.Path+"="+string(e.Content))
	}
	want := []string{
		"a=", "a.txt=a.txt", "a/.well-known=", "a/.well-known/x=a/.well-known/x", "a/link=b/1.sql", "a/é 1=a/é 1",
		"b=", "b/1.sql=b/1.sql", "c=", "c/[id].html=c/[id].html",
	}
	if !reflect.DeepEqual(got, want) || bytes.Contains(module, []byte("replaced")) {
		t.Errorf("got %q", got)
	}
}

func TestBadFoldersAreRejected(t *testing.T) {
	dir := folder(t, "../outside/key", "out/link -> ../../outside/key", "through -> ../outside", "loop/a/back -> ..", "broken/a -> gone", "large", "many/0")
	must(t, os.Truncate(filepath.Join(dir, "large"), MaxBytes+1))
	for i := range MaxEntries {
		must(t, os.Link(filepath.Join(dir, "many/0"), filepath.Join(dir, "many", fmt.Sprint(i+1))))
	}
	for pattern, want := range map[string]string{
		"../outside": "not inside", "a/../../outside": "not inside", "/etc": "not inside", ".": "whole plugin folder", "": "whole plugin folder",
		`a\b`: "backslash", "a/**": "list the folder", "tmp/a": "writable /tmp", "absent": "nothing in the plugin's folder matches",
		"out": "outside the plugin's folder", "through/key": "outside the plugin's folder", "loop": "folder that contains it", "broken": "broken link",
		"large": "more than 64 MiB", "many": "more than 10000 files", "many/*": "more than 10000 files",
	} {
		err := CheckPattern(pattern)
		if err == nil {
			_, _, err = Collect(dir, []string{pattern})
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", pattern, err, want)
		}
	}
}

func tarOf(t testing.TB, headers ...tar.Header) []byte {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, h := range headers {
		must(t, w.WriteHeader(&h))
	}
	return archive.Bytes()
}

func TestBadArchivesAreRejected(t *testing.T) {
	var many []tar.Header
	for i := range MaxEntries + 1 {
		many = append(many, tar.Header{Name: fmt.Sprint(i)})
	}
	for want, headers := range map[string][]tar.Header{
		"not inside":      {{Name: "../a"}},
		"writable /tmp":   {{Name: "tmp/"}},
		"neither":         {{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "/etc"}},
		"twice":           {{Name: "a"}, {Name: "a/"}},
		"is missing":      {{Name: "a"}, {Name: "a/b"}},
		"truncated":       {{Name: "a", Size: 1 << 40}},
		"too long":        {{Name: strings.Repeat("a", MaxNameBytes+1)}},
		"more than 10000": many,
	} {
		if _, err := readTar(tarOf(t, headers...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// The input also goes straight to readTar, since the fuzzer would not find a right checksum.
func FuzzFiles(f *testing.F) {
	archive, err := Archive([]Entry{{Path: "a", IsFolder: true}, {Path: "a/é", Content: []byte("text")}})
	must(f, err)
	module, _ := WithSection([]byte(header), FilesSection, archive)
	f.Add(archive)
	f.Add(module)
	f.Fuzz(func(t *testing.T, data []byte) {
		entries, _ := Files(data)
		if entries == nil {
			entries, _ = readTar(data)
		}
		for _, e := range entries {
			if !filepath.IsLocal(e.Path) || path.Clean(e.Path) != e.Path {
				t.Fatalf("accepted %q", e.Path)
			}
		}
		archive, err := Archive(entries)
		must(t, err)
		again, err := readTar(archive)
		if err != nil || !reflect.DeepEqual(again, entries) {
			t.Fatalf("%v came back as %v, %v", entries, again, err)
		}
	})
}
