package guest

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
)

// features is what package meter understands, no more.
const features = api.CoreFeaturesV2 | experimental.CoreFeaturesTailCall | experimental.CoreFeaturesExtendedConst

// compileCached compiles the rewritten module to native code, or loads that from the cache and returns cached as true.
//
// Each module has its own folder in the cache, named by the digest of its bytes, so that a broken entry (a file cut short
// by a full disk, say) can be thrown away without touching the others. A second host may share the directory: entries
// appear by renaming a finished file.
func (c *sharedCode) compileCached(ctx context.Context, o *Options) (cached bool, err error) {
	if c.key.cacheDir == "" {
		return false, c.compileWithinLimits(ctx, "", o)
	}
	if c.key.trustCache {
		err = os.MkdirAll(c.key.cacheDir, 0o700)
	} else {
		err = secure(c.key.cacheDir, os.Geteuid())
	}
	if err != nil {
		return false, err
	}
	dir := *c.folder.Load()
	markUsed(dir)
	damaged := !sealed(dir)
	if !damaged {
		err = c.loadCached(ctx, dir, o)
		if err == nil || ctx.Err() != nil || errors.Is(err, ErrCompileLimit) {
			return err == nil, err
		}
		damaged = !errors.Is(err, errNotCached)
	}
	if damaged && os.RemoveAll(dir) != nil {
		dir = ""
	}
	pruneCacheIfDue(c.key.cacheDir)
	return false, c.compileWithinLimits(ctx, dir, o)
}

// hasRoom creates dir, and reports whether a file of that size can be written in it.
func hasRoom(dir string, size int64) bool {
	_ = os.MkdirAll(dir, 0o700) // CreateTemp fails too
	probe, err := os.CreateTemp(dir, "*.tmp")
	if err != nil {
		return false
	}
	defer os.Remove(probe.Name())
	_, err = io.CopyN(probe, readerFunc(func(zeros []byte) (int, error) { return len(zeros), nil }), size)
	return errors.Join(err, probe.Close()) == nil
}

var errNotCached = errors.New("it is not in the compile cache")

// largeLoads is held while a large module is decoded or read from the cache, so that each sees the memory that the one before has taken.
var largeLoads sync.Mutex

// loadCached loads the module's machine code from dir, and never compiles.
func (c *sharedCode) loadCached(ctx context.Context, dir string, o *Options) error {
	seals, _ := fs.Glob(os.DirFS(dir), "*/*"+sealSuffix) // the pattern is valid
	if len(seals) == 0 {
		return errNotCached
	}
	if c.module.Cost.Large {
		largeLoads.Lock()
		defer largeLoads.Unlock()
	}
	if err := c.requireMemoryToLoad(o); err != nil {
		return err
	}
	// The entry may be for another CPU or wazero version, and wazero has no API to ask. But it reads its cache before it checks the
	// context, so a cancelled context loads without compiling.
	cancelled, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	cancel(errNotCached)
	return c.compileIn(cancelled, dir, minWorkers)
}

// secure creates the cache directory, and rejects one that another user could write to or replace: it holds code that this process
// runs as user.
func secure(dir string, user int) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("compile cache: %w", err)
	}
	real, err := filepath.EvalSymlinks(dir)
	if err == nil {
		real, err = filepath.Abs(real)
	}
	if err != nil {
		return fmt.Errorf("compile cache: %w", err)
	}
	for at := real; ; at = filepath.Dir(at) {
		st, err := os.Stat(at)
		if err != nil {
			return fmt.Errorf("compile cache: %w", err)
		}
		owner, known := ownerOf(st)
		switch {
		case known && owner != user && (at == real || owner != 0):
			return fmt.Errorf("compile cache %s: %s belongs to user %d, but this process runs as user %d: set host.cache to a folder that this user owns", dir, at, owner, user)
		case st.Mode().Perm()&0o022 != 0 && (at == real || st.Mode()&fs.ModeSticky == 0):
			return fmt.Errorf("compile cache %s: other users can write to %s (mode %#o): run chmod go-w %s", dir, at, st.Mode().Perm(), at)
		}
		if at == filepath.Dir(at) {
			return nil
		}
	}
}

// sealSuffix is the file name suffix of a cache entry's checksum file.
const sealSuffix = ".sha256"

// sealed reports whether every entry in dir matches its checksum. wazero checks only part of an entry, and a corrupt byte in the rest
// would crash the process.
func sealed(dir string) bool {
	return eachEntry(dir, func(path, digest string) error {
		want, err := os.ReadFile(path + sealSuffix)
		if err == nil && string(want) != digest {
			err = errors.New("it was changed")
		}
		return err
	}) == nil
}

// seal writes the digests. An entry without one is compiled again next time, so a failure can be ignored.
func seal(dir string) {
	_ = eachEntry(dir, func(path, digest string) error {
		if old, err := os.ReadFile(path + sealSuffix); err == nil && string(old) == digest {
			return nil
		}
		return os.WriteFile(path+sealSuffix, []byte(digest), 0o600)
	})
}

func eachEntry(dir string, do func(path, digest string) error) error {
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasSuffix(path, sealSuffix) || strings.HasSuffix(path, ".tmp") {
			return err
		}
		digest, err := digestOf(path)
		if err != nil {
			return err
		}
		return do(path, digest)
	})
	if errors.Is(err, fs.ErrNotExist) {
		if _, serr := os.Lstat(dir); errors.Is(serr, fs.ErrNotExist) {
			return nil
		}
	}
	return err
}

func digestOf(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}
