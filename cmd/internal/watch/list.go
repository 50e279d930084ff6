package watch

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"time"
)

// timestampLag is how far a file's timestamp may be behind the clock.
const timestampLag = 20 * time.Millisecond

// List watches the files that a build or a start has read. Of a folder it watches only the names of the entries. The zero value
// watches nothing. It is for one goroutine.
type List struct {
	last     map[string]state // at the last poll
	reported map[string]state
}

// Set replaces the paths, which were read from readAt on. A new one that was written since then counts as changed. The zero time
// says that they have not been read yet.
func (l *List) Set(paths []string, readAt time.Time) {
	reported := make(map[string]state, len(paths))
	for _, path := range paths {
		known, isKnown := l.reported[path]
		if !isKnown {
			now, modified := stateOf(path)
			writtenSince := modified.After(readAt.Add(-timestampLag)) && !modified.After(time.Now())
			if readAt.IsZero() || !writtenSince {
				known = now
			}
		}
		reported[path] = known
	}
	l.reported = reported
}

// Changed polls the files, and reports a change once two polls in a row agree.
func (l *List) Changed() bool {
	now := make(map[string]state, len(l.reported))
	for path := range l.reported {
		now[path], _ = stateOf(path)
	}
	changed := maps.Equal(now, l.last) && !maps.Equal(now, l.reported)
	if l.last = now; changed {
		l.reported = now
	}
	return changed
}

func stateOf(path string) (now state, modified time.Time) {
	sum := sha256.New()
	switch info, err := os.Stat(path); {
	case err != nil:
	case info.IsDir():
		modified = info.ModTime()
		entries, _ := os.ReadDir(path) // it may have gone away meanwhile
		for _, entry := range entries {
			if !skipped(entry.Name(), entry.IsDir()) {
				fmt.Fprintln(sum, entry.Name())
			}
		}
	case info.Mode().IsRegular(): // a pipe can be read only once
		modified = info.ModTime()
		describeFile(sum, path, info)
	}
	sum.Sum(now[:0])
	return now, modified
}
