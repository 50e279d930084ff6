// Package diskcache bounds what Parley keeps on disk: modules, machine code, and the results and tools of builds.
//
// An entry is a file or folder whose modification time is its last use. It is deleted after a week, or sooner if the cache exceeds its limit,
// the least recently used first. Processes share a cache without a lock, so a reader checks what it finds, and makes a missing or damaged
// entry again. Nothing here returns an error, because all work also succeeds with a cache that is full or read-only.
package diskcache

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

const (
	// DefaultLimit is in bytes.
	DefaultLimit = 8 << 30

	expiry      = 7 * 24 * time.Hour
	prunePeriod = time.Minute // for additions, which may come in thousands
	pruneShare  = 16          // additions of this part of the limit do not wait for that
	prunedMark  = "pruned"
)

var (
	mu      sync.Mutex            // guards the next two, and the fields of each cache
	caches  = map[string]*cache{} // by folder
	keepers = map[*func() []string]bool{}
)

type cache struct {
	limit, added int64
	prunedAt     time.Time
}

// cacheAt needs mu.
func cacheAt(dir string) *cache {
	dir = filepath.Clean(dir)
	if caches[dir] == nil {
		caches[dir] = &cache{limit: DefaultLimit}
	}
	return caches[dir]
}

// SetLimit sets the bytes to which this process prunes the cache in dir; 0 is the default.
func SetLimit(dir string, bytes int64) {
	mu.Lock()
	defer mu.Unlock()
	cacheAt(dir).limit = cmp.Or(bytes, DefaultLimit)
}

// Keep has this process spare the entries whose paths inUse returns, until stop is called. Each pruning marks them as used, for other processes.
func Keep(inUse func() []string) (stop func()) {
	mu.Lock()
	defer mu.Unlock()
	keepers[&inUse] = true
	return func() {
		mu.Lock()
		defer mu.Unlock()
		delete(keepers, &inUse)
	}
}

// MarkUsed does nothing in a read-only cache, which nobody prunes either.
func MarkUsed(entry string) { _ = os.Chtimes(entry, time.Time{}, time.Now()) }

// Added notes that the cache in dir has grown by about that much, and prunes it if that is due.
func Added(dir string, bytes int64) {
	var markedAt time.Time // so that not every short command walks through the builds
	if mark, err := os.Stat(filepath.Join(dir+buildsSuffix, prunedMark)); err == nil {
		markedAt = mark.ModTime()
	}
	mu.Lock()
	c := cacheAt(dir)
	c.added += bytes
	isDue := c.added > c.limit/pruneShare || min(time.Since(c.prunedAt), time.Since(markedAt)) > prunePeriod
	mu.Unlock()
	if isDue {
		Prune(dir)
	}
}

// Prune deletes what has expired or exceeds the limit. A process that runs for days calls it every hour, so that others spare its entries.
func Prune(dir string) {
	if dir == "" {
		return
	}
	mu.Lock()
	c := cacheAt(dir)
	c.added, c.prunedAt = 0, time.Now()
	room := c.limit
	var asked []func() []string
	for inUse := range keepers {
		asked = append(asked, *inUse)
	}
	mu.Unlock()
	kept := map[string]bool{}
	for _, inUse := range asked {
		for _, path := range inUse() {
			kept[path] = true
			MarkUsed(path)
		}
	}
	all := entries(filepath.Clean(dir))
	slices.SortFunc(all, func(a, b entry) int { return b.usedAt.Compare(a.usedAt) })
	for _, e := range all {
		if kept[e.path] || e.isKept {
			room -= e.bytes
		}
	}
	for _, e := range all {
		if kept[e.path] || e.isKept {
			continue
		}
		room -= e.bytes
		if room < 0 || time.Since(e.usedAt) > expiry {
			e.remove()
		}
	}
}
