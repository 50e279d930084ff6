package pluginbuild

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"parley/internal/system/diskcache"
	"parley/internal/system/sleep"
)

const lockPoll = 50 * time.Millisecond

// holdCache returns the folder in which builds of the plugin in dir keep their intermediate results, or "" if there is none. It waits for
// another build of dir. No other process uses or deletes the folder until release is called.
func holdCache(ctx context.Context, dir string) (folder string, release func()) {
	root := diskcache.DefaultDir()
	if root == "" {
		return "", func() {}
	}
	name := sha256.Sum256([]byte(dir))
	folder = filepath.Join(diskcache.Builds(root), hex.EncodeToString(name[:8]))
	for ctx.Err() == nil && os.MkdirAll(folder, 0o700) == nil {
		held, isBusy := diskcache.Lock(folder)
		if held != nil {
			return folder, func() {
				diskcache.MarkUsed(folder)
				diskcache.Added(root, 0)
				_ = held.Close() // nothing was written to it
			}
		}
		if !isBusy {
			break
		}
		sleep.For(ctx, lockPoll)
	}
	return "", func() {}
}

// eachFile visits what it can read below root in lexical order, except for the files and folders whose names skip matches. skip may be nil.
func eachFile(root string, skip func(name string) bool, visit func(path string, info fs.FileInfo)) {
	_ = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
		case skip != nil && skip(entry.Name()):
			if entry.IsDir() {
				return fs.SkipDir
			}
		default:
			path := filepath.Join(root, name)
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
				visit(path, info)
			}
		}
		return nil
	})
}
