package deploy

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestOnlyUnusedModulesAreEvicted(t *testing.T) {
	cache := newModuleCache(t.TempDir())
	age := func(path string) {
		if err := os.Chtimes(path, time.Time{}, time.Now().Add(-moduleUnused-time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	put := func(code string) string {
		digest := Digest([]byte(code))
		cache.put(digest, []byte(code))
		return digest
	}
	running, read, unused := put("running"), put("read"), put("unused")
	leftover := filepath.Join(cache.dir, ".tmp-"+unused+".wasm123")
	if err := os.WriteFile(leftover, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{cache.path(running), cache.path(read), cache.path(unused), leftover} {
		age(path)
	}
	cache.read(read)
	cache.collect([]string{running})
	if left, _ := os.ReadDir(cache.dir); len(left) != 2 || cache.read(running) == nil || cache.read(read) == nil {
		t.Errorf("the cache has %v", left)
	}
}
