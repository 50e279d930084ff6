package guest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"parley/internal/system/diskcache"
)

// features is what package meter understands, no more.
const features = api.CoreFeaturesV2 | experimental.CoreFeaturesTailCall | experimental.CoreFeaturesExtendedConst

// compileCached compiles the rewritten module to native code, or loads that from the cache and returns cached as true.
func (c *sharedCode) compileCached(ctx context.Context, o *Options) (cached bool, err error) {
	dir := ""
	if c.key.cacheDir != "" {
		if err := c.key.prepare(); err != nil {
			return false, err
		}
	}
	if folder := c.folder.Load(); folder != nil {
		dir = *folder
		diskcache.MarkUsed(dir)
		err := c.loadCached(ctx, dir, o)
		if err == nil || ctx.Err() != nil || errors.Is(err, ErrCompileLimit) {
			return err == nil, err
		}
		if b := o.Budget; errors.Is(err, errForOtherCPU) && b != nil && b.Log != nil && !b.warnedOfCache.Swap(true) {
			b.Log.Warn("the cache has machine code for a CPU with other features, so this host compiles again; fill it on the same kind of machine", "plugin", o.Name)
		}
		diskcache.Added(c.key.cacheDir, c.module.Cost.MachineCode)
	}
	return false, c.compileWithinLimits(ctx, dir, o)
}

// prepare creates the cache directory. Nothing may be read from it after an error.
func (s cacheSettings) prepare() error {
	if s.trustCache {
		return os.MkdirAll(s.cacheDir, 0o700)
	}
	return secure(s.cacheDir, os.Geteuid())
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

var (
	errNotCached   = errors.New("it is not in the compile cache")
	errForOtherCPU = fmt.Errorf("%w for this CPU", errNotCached)
)

// largeLoads is held while a large module is decoded or read from the cache, so that each sees the memory that the one before has taken.
var largeLoads sync.Mutex

// loadCached loads the module's machine code from dir, and never compiles.
func (c *sharedCode) loadCached(ctx context.Context, dir string, o *Options) error {
	if !removeDamaged(dir) || len(codeFiles(dir)) == 0 {
		return errNotCached
	}
	if c.module.Cost.Large {
		largeLoads.Lock()
		defer largeLoads.Unlock()
	}
	if err := c.requireMemoryToLoad(o); err != nil {
		return err
	}
	err := c.compileIn(withoutCompiling(ctx), c.outline, dir, minWorkers) // the entry may be for another CPU or version of wazero
	c.isStored = err == nil
	if errors.Is(err, errNotCached) {
		return errForOtherCPU
	}
	return err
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

// removeDamaged deletes the machine code in dir that does not match its seal, and reports whether the rest may be loaded. wazero checks only
// part of a file, and a corrupt byte elsewhere would crash the process.
func removeDamaged(dir string) bool {
	for _, name := range codeFiles(dir) {
		if path := filepath.Join(dir, name); !isSealed(dir, path) && os.RemoveAll(path) != nil {
			return false
		}
	}
	return true
}
