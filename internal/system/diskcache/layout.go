package diskcache

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// Builds use only the default cache. Their folders are beside it.
const buildsSuffix, toolchainsSuffix = "-build", "-typescript"

// DefaultDir returns the cache in the user's cache folder, which may not exist yet, or "" if there is no such folder.
func DefaultDir() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "parley")
}

// Modules returns the folder of the cache in dir that has a file DIGEST.wasm for each module.
func Modules(dir string) string { return filepath.Join(dir, "modules") }

// Builds returns the folder of the default cache, dir, that has a folder for each plugin. A build holds that with Lock.
func Builds(dir string) string { return dir + buildsSuffix }

// Toolchains returns the folder of the default cache, dir, that has a folder for each set of npm packages.
func Toolchains(dir string) string { return dir + toolchainsSuffix }

type entry struct {
	path   string
	usedAt time.Time
	bytes  int64
	isKept bool // whatever its age
}

// remove leaves a folder that a build holds. The next pruning tries again after any failure.
func (e *entry) remove() {
	held, isBusy := Lock(e.path)
	if !isBusy {
		_ = os.RemoveAll(e.path)
	}
	if held != nil {
		_ = held.Close() // nothing was written to it
	}
}

var digestName = regexp.MustCompile(`^[0-9a-f]{64}$`)

// entries returns all that the cache in dir has. dir may have other programs' files too.
func entries(dir string) []entry {
	all := entriesIn(dir, func(path string, info fs.FileInfo) bool {
		return info.IsDir() && digestName.MatchString(info.Name()) && isCode(path)
	})
	all = append(all, entriesIn(Modules(dir), func(_ string, info fs.FileInfo) bool { // the records of pulls are tiny, and stay
		return strings.HasSuffix(info.Name(), ".wasm") || strings.Contains(info.Name(), ".tmp")
	})...)
	if dir != DefaultDir() {
		return all
	}
	_ = os.WriteFile(filepath.Join(Builds(dir), prunedMark), nil, 0o600) // without it, pruning is only more frequent
	isFolder := func(_ string, info fs.FileInfo) bool { return info.IsDir() }
	toolchains, newest := entriesIn(Toolchains(dir), isFolder), time.Time{}
	for _, e := range toolchains {
		if e.usedAt.After(newest) {
			newest = e.usedAt
		}
	}
	for i := range toolchains { // installing one again needs the network, and a build runs in it without a lock
		toolchains[i].isKept = newest.Sub(toolchains[i].usedAt) < time.Hour
	}
	return append(append(all, toolchains...), entriesIn(Builds(dir), isFolder)...)
}

func entriesIn(folder string, isEntry func(path string, info fs.FileInfo) bool) (all []entry) {
	found, _ := os.ReadDir(folder)
	for _, f := range found {
		path := filepath.Join(folder, f.Name())
		if info, err := f.Info(); err == nil && isEntry(path, info) {
			all = append(all, entry{path: path, usedAt: info.ModTime(), bytes: sizeOf(path)})
		}
	}
	return all
}

// isCode reports whether a folder has nothing but what package guest writes. Other programs name theirs by digests too.
func isCode(folder string) bool {
	parts, err := os.ReadDir(folder)
	for _, part := range parts {
		if name := part.Name(); !strings.HasPrefix(name, "wazero-") && !strings.HasPrefix(name, "metered") && !strings.HasSuffix(name, ".tmp") {
			return false
		}
	}
	return err == nil
}

func sizeOf(root string) (bytes int64) {
	_ = filepath.WalkDir(root, func(_ string, f fs.DirEntry, err error) error {
		if err != nil || f.IsDir() { // another process may be deleting it
			return nil
		}
		if info, err := f.Info(); err == nil {
			bytes += info.Size()
		}
		return nil
	})
	return bytes
}
