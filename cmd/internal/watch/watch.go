// Package watch notices that the sources of a plugin have changed.
//
// It looks at the files again and again, and has the system tell it nothing. That takes one call a file, and so it is the same on every file
// system and in every container, and whether an editor writes into a file or puts another in its place.
//
// It only reads names, sizes and times. The command dev calls it.
package watch

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Source is a file, or a folder with all that is below it. It is for one goroutine.
type Source struct {
	path    string
	ignored string // a real path
	last    state  // as it was at the last look
	told    state  // as it was when Changed last said so
}

// state is a digest of names, sizes and times; never zero once it was looked at.
type state [sha256.Size]byte

// New watches over path. What is not there is as good as an empty folder.
func New(path string) *Source { return &Source{path: path} }

// Ignore leaves out an existing folder below the source.
func (s *Source) Ignore(folder string) { s.ignored, _ = realPath(folder) }

func realPath(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(path)
}

// Changed looks at the files and reports whether they differ from when it last said so. It says so only when the look before found the same,
// so that nobody gets half of what is being saved. The first look says so at once.
func (s *Source) Changed() bool {
	now := s.look()
	first, still := s.last == state{}, now == s.last
	s.last = now
	if !first && (!still || now == s.told) {
		return false
	}
	s.told = now
	return true
}

// look reads the state of the files.
func (s *Source) look() (now state) {
	sum := sha256.New()
	describe(sum, s.path, map[string]bool{s.ignored: true})
	sum.Sum(now[:0])
	return now
}

// describe writes a line for each source at path or below it. It follows links, and so notes what it has seen: they may lead in a circle.
func describe(w io.Writer, path string, seen map[string]bool) {
	path, err := realPath(path)
	if err != nil || seen[path] {
		return
	}
	seen[path] = true
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		describeFile(w, path, info)
		return
	}
	entries, _ := os.ReadDir(path) // it may have gone away meanwhile
	for _, entry := range entries {
		below := filepath.Join(path, entry.Name())
		switch info, err := os.Stat(below); {
		case err != nil || skipped(info.Name(), info.IsDir()):
		case info.IsDir():
			describe(w, below, seen)
		default:
			describeFile(w, below, info)
		}
	}
}

func describeFile(w io.Writer, path string, info fs.FileInfo) {
	fmt.Fprintf(w, "%q %d %d\n", path, info.Size(), info.ModTime().UnixNano())
}

// made are folders that tools fill: with thousands of files that nobody writes, or with what a build makes of the sources.
var made = map[string]bool{"node_modules": true, "target": true, "zig-out": true}

// skipped reports whether an entry of a folder is no source: hidden, made by a tool, or an editor's copy of what was there before.
func skipped(name string, isFolder bool) bool {
	if isFolder {
		return strings.HasPrefix(name, ".") || made[name]
	}
	return strings.HasPrefix(name, ".") || strings.HasSuffix(name, "~") || strings.HasSuffix(name, ".wasm") || strings.HasSuffix(name, ".log")
}
