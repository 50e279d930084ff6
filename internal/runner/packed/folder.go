package packed

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// CheckPattern checks an entry of a manifest's files: a file, a folder, or a pattern of path.Match.
func CheckPattern(pattern string) error {
	switch {
	case path.Clean(pattern) == ".":
		return fmt.Errorf("%q would pack the whole plugin folder, with its sources and any keys; list the folders that the plugin reads", pattern)
	case strings.Contains(pattern, `\`):
		return fmt.Errorf("%s has a backslash; write paths with / on every system", pattern)
	case strings.Contains(pattern, "**"):
		return fmt.Errorf("%s has **, which is not supported; list the folder, which packs everything below it", pattern)
	}
	return checkPath(path.Clean(pattern))
}

// Collect reads what the patterns match in dir, sorted by path. It follows links that stay inside dir.
// visited are the paths on disk whose change would change the result, also after an error.
func Collect(dir string, patterns []string) (entries []Entry, visited []string, err error) {
	root, err := filepath.Abs(dir)
	if err == nil {
		root, err = filepath.EvalSymlinks(root)
	}
	if err != nil {
		return nil, nil, err
	}
	c := collector{root: root, entries: map[string]Entry{}}
	for _, pattern := range patterns {
		if err := c.addMatches(path.Clean(pattern)); err != nil {
			return nil, c.visited, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.entries)) {
		entries = append(entries, c.entries[name])
	}
	return entries, c.visited, nil
}

type collector struct {
	root    string // absolute, and without links
	entries map[string]Entry
	bytes   int64
	visited []string
	steps   int // names that were listed or added
}

// maxSteps bounds the search. Through links to a folder, a few names and a pattern of several * can reach any number of paths.
const maxSteps = 300_000

var errTooManySteps = fmt.Errorf("the patterns of files search more than %d paths; list the folders that the plugin reads, or remove links to folders", maxSteps)

// countingFS counts what a glob lists, and lists nothing once that is too much.
type countingFS struct {
	fs.FS
	steps *int
}

// Stat implements fs.StatFS. Without it, fs.Stat would open the file, which blocks on a pipe.
func (c countingFS) Stat(name string) (fs.FileInfo, error) { return fs.Stat(c.FS, name) }

// ReadDir implements fs.ReadDirFS.
func (c countingFS) ReadDir(name string) ([]fs.DirEntry, error) {
	if *c.steps > maxSteps {
		return nil, errTooManySteps
	}
	listed, err := fs.ReadDir(c.FS, name)
	*c.steps += 1 + len(listed)
	return listed, err
}

func (c *collector) onDisk(name string) string {
	return filepath.Join(c.root, filepath.FromSlash(name))
}

func (c *collector) addMatches(pattern string) error {
	matches := []string{pattern}
	if _, err := os.Lstat(c.onDisk(pattern)); err != nil {
		c.visited = append(c.visited, c.onDisk(pattern))
		matches, _ = fs.Glob(countingFS{os.DirFS(c.root), &c.steps}, pattern) // an invalid pattern matches nothing
		matches = slices.DeleteFunc(matches, func(name string) bool { return hasUnnamedHidden(name, pattern) })
	}
	if c.steps > maxSteps {
		return errTooManySteps
	}
	if len(matches) == 0 {
		return fmt.Errorf("nothing in the plugin's folder matches %s; create it, or remove it from the list", pattern)
	}
	for _, name := range matches {
		for parent := path.Dir(name); parent != "."; parent = path.Dir(parent) {
			c.entries[parent] = Entry{Path: parent, IsFolder: true}
		}
		if err := c.add(name, []string{c.root}); err != nil {
			return err
		}
	}
	return nil
}

// isHidden reports whether a name starts with a dot, as .env and .git do. Such a file is packed only if a pattern spells out the dot.
func isHidden(name string) bool { return strings.HasPrefix(name, ".") }

// hasUnnamedHidden reports whether a wildcard of pattern has matched the dot of a hidden part of name.
func hasUnnamedHidden(name, pattern string) bool {
	return !slices.EqualFunc(strings.Split(name, "/"), strings.Split(pattern, "/"), func(part, wanted string) bool { return !isHidden(part) || isHidden(wanted) })
}

// add adds a file, or a folder with its contents that are not hidden. enclosing are the real paths of the folders that are being added.
func (c *collector) add(name string, enclosing []string) error {
	if err := checkPath(name); err != nil {
		return err
	}
	c.steps++
	if c.steps > maxSteps {
		return errTooManySteps
	}
	c.visited = append(c.visited, c.onDisk(name))
	target, err := filepath.EvalSymlinks(c.onDisk(name))
	if err != nil {
		return fmt.Errorf("%s cannot be read (%w); if it is a broken link, remove it", name, err)
	}
	if inside, err := filepath.Rel(c.root, target); err != nil || !filepath.IsLocal(inside) {
		return fmt.Errorf("%s leads through a link to %s, outside the plugin's folder; copy it into the folder instead", name, target)
	}
	info, err := os.Stat(target)
	if err != nil {
		return err
	}
	_, isKnown := c.entries[name]
	switch {
	case !isKnown && len(c.entries) >= MaxEntries:
		return errTooMany
	case slices.Contains(enclosing, target):
		return fmt.Errorf("%s is a link to a folder that contains it; remove the link", name)
	case info.IsDir():
		return c.addFolder(name, append(enclosing, target))
	case isKnown:
		return nil
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is neither a file nor a folder; remove it", name)
	case c.bytes+info.Size() > MaxBytes:
		return fmt.Errorf("with %s, %w", name, errTooLarge)
	}
	content, err := os.ReadFile(target)
	c.entries[name] = Entry{Path: name, Content: content}
	c.bytes += int64(len(content))
	return err
}

func (c *collector) addFolder(name string, enclosing []string) error {
	c.entries[name] = Entry{Path: name, IsFolder: true}
	folder, err := os.Open(c.onDisk(name))
	if err != nil {
		return err
	}
	children, err := folder.Readdirnames(MaxEntries) // a huge folder is rejected without listing all of it
	_ = folder.Close()                               // it was only read
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if len(children) == MaxEntries {
		return fmt.Errorf("with %s, %w", name, errTooMany)
	}
	for _, child := range slices.DeleteFunc(children, isHidden) {
		if err := c.add(name+"/"+child, enclosing); err != nil {
			return err
		}
	}
	return nil
}
