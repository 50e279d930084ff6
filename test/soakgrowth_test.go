//go:build long

package test

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/internal/testkit/pgtest"
)

// sample has the value of each of soakGauges.
type sample map[string]int64

// soakGauges has what must not keep growing, with the growth that counts as noise.
var soakGauges = map[string]int64{
	"redis bytes": 1 << 20, "redis keys": 20, "heap bytes": 2 << 20, "goroutines": 10, "redis connections": 4,
	"database connections": 4, "series": 50, "cache bytes": 8 << 20,
}

func (s *soak) sample() sample {
	info := must(s.raw.Info(s.t.Context(), "clients").Result())
	connections := pgtest.Exec(s.t, s.postgres.OwnerURL, "SELECT count(*) FROM pg_stat_activity WHERE usename = '"+s.postgres.Name+"'")
	bytes, keys := s.lastingKeys()
	return sample{
		"redis bytes":          bytes,
		"redis keys":           keys,
		"redis connections":    numberAfter("connected_clients:", info),
		"database connections": numberAfter("", connections),
		"heap bytes":           numberAfter("HeapAlloc = ", s.get("/debug/pprof/heap?debug=1&gc=1")),
		"goroutines":           numberAfter("total ", s.get("/debug/pprof/goroutine?debug=1")),
		"series":               int64(strings.Count(s.get("/metrics"), "\n")),
		"cache bytes":          folderSize(filepath.Join(s.dir, "cache")),
	}
}

// lastingKeys leaves out keys that only wait for their expiry, such as a day's statistics and the log of a plugin that is gone.
func (s *soak) lastingKeys() (bytes, keys int64) {
	ctx := s.t.Context()
	for _, key := range must(s.raw.Keys(ctx, "*").Result()) {
		if isAbandoned := s.raw.ObjectIdleTime(ctx, key).Val() > time.Minute && s.raw.TTL(ctx, key).Val() > 0; !isAbandoned {
			bytes, keys = bytes+s.raw.MemoryUsage(ctx, key, 0).Val(), keys+1
		}
	}
	return bytes, keys
}

func (s *soak) get(path string) string {
	response := must(http.Get("http://" + s.probes + path))
	defer response.Body.Close()
	return string(must(io.ReadAll(response.Body)))
}

func numberAfter(prefix, text string) int64 {
	return must(strconv.ParseInt(regexp.MustCompile(prefix + `(\d+)`).FindStringSubmatch(text)[1], 10, 64))
}

func folderSize(dir string) (bytes int64) {
	check(filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil // the host has removed it meanwhile
		}
		if info, err := entry.Info(); err == nil {
			bytes += info.Size()
		}
		return nil
	}))
	return bytes
}

// steadyGrowth compares the medians of the last three quarters; the first is for warming up. A leak grows in both steps, and a buffer that
// fills does not.
func steadyGrowth(t *testing.T, samples []sample) (found []string) {
	quarter := len(samples) / 4
	if quarter < 5 {
		t.Fatalf("%d rounds are too few to judge; run for at least %v", len(samples), 20*roundTime)
	}
	for name, noise := range soakGauges {
		var medians [3]int64
		for i := range medians {
			var values []int64
			for _, s := range samples[(i+1)*quarter:][:quarter] {
				values = append(values, s[name])
			}
			slices.Sort(values)
			medians[i] = values[quarter/2]
		}
		t.Logf("%s: %d", name, medians)
		if min(medians[1]-medians[0], medians[2]-medians[1]) > noise/2 {
			found = append(found, fmt.Sprintf("%s keep growing: %d", name, medians))
		}
	}
	return found
}

// largestKeys sums Redis's keys by their names without numbers.
func (s *soak) largestKeys() string {
	client, numbers := s.raw, regexp.MustCompile(`[0-9a-f]{32,}|[0-9a-f-]{36}|\d+`)
	bytes, keys := map[string]int64{}, map[string]int{}
	for _, key := range must(client.Keys(s.t.Context(), "*").Result()) {
		pattern := numbers.ReplaceAllString(key, "N")
		bytes[pattern] += client.MemoryUsage(s.t.Context(), key, 0).Val()
		keys[pattern]++
	}
	var lines []string
	for _, pattern := range slices.SortedFunc(maps.Keys(bytes), func(a, b string) int { return cmp.Compare(bytes[b], bytes[a]) }) {
		lines = append(lines, fmt.Sprintf("%10d bytes in %5d keys %s", bytes[pattern], keys[pattern], pattern))
	}
	return strings.Join(lines[:min(len(lines), 40)], "\n")
}
