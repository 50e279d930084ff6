package guest

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// Hosts that share a compile cache mark their entries as used through the modification time.
const (
	codeInUseFor   = 2 * time.Hour // after its mark
	codeExpiry     = 7 * 24 * time.Hour
	maxUnusedCode  = 1 << 30     // bytes
	minPrunePeriod = time.Minute // for compilations, which may come in thousands
)

var (
	cacheEntryName = regexp.MustCompile(`^[0-9a-f]{64}$`)
	prunedAt       sync.Map // time.Time by cache directory
)

// markUsed does nothing in a read-only cache, which nobody prunes either.
func markUsed(folder string) { _ = os.Chtimes(folder, time.Time{}, time.Now()) }

// PruneCache deletes compiled code from an Options.CacheDir: what no process has used for a week, and the least recently used beyond 1 GiB of unused
// code. It marks the code of this process as used, so a process that shares the directory calls it every hour. Deleted code is compiled again when needed.
func PruneCache(dir string) { pruneCache(dir, maxUnusedCode) }

// pruneCacheIfDue bounds the cache of processes that compile and exit.
func pruneCacheIfDue(dir string) {
	if last, ok := prunedAt.Load(dir); !ok || time.Since(last.(time.Time)) > minPrunePeriod {
		PruneCache(dir)
	}
}

// pruneCache takes no lock. Loaded code does not need its file, and a process that finds half of an entry treats it as damaged.
func pruneCache(dir string, room int64) {
	if dir == "" {
		return
	}
	prunedAt.Store(dir, time.Now())
	for _, c := range codes.values() {
		if folder := c.folder.Load(); folder != nil {
			markUsed(*folder)
		}
	}
	for _, entry := range unusedEntries(dir) {
		folder := filepath.Join(dir, entry.Name())
		size, isCode := sizeOfCode(folder)
		if !isCode {
			continue
		}
		if room -= size; room < 0 || time.Since(entry.ModTime()) > codeExpiry {
			_ = os.RemoveAll(folder) // retried next time
		}
	}
}

// unusedEntries returns the most recently used first.
func unusedEntries(dir string) (unused []fs.FileInfo) {
	entries, _ := os.ReadDir(dir) // retried next time
	for _, entry := range entries {
		if !entry.IsDir() || !cacheEntryName.MatchString(entry.Name()) {
			continue
		}
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > codeInUseFor {
			unused = append(unused, info)
		}
	}
	slices.SortFunc(unused, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	return unused
}

// sizeOfCode adds up a cache entry. isCode is false if the folder has anything but wazero's folders: other programs name theirs by digests too.
func sizeOfCode(folder string) (size int64, isCode bool) {
	versions, err := os.ReadDir(folder)
	for _, version := range versions {
		if !strings.HasPrefix(version.Name(), "wazero-") {
			return 0, false
		}
		files, _ := os.ReadDir(filepath.Join(folder, version.Name())) // another host may be deleting it
		for _, file := range files {
			if info, err := file.Info(); err == nil {
				size += info.Size()
			}
		}
	}
	return size, err == nil
}
