package guest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"unique"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"

	"parley/internal/runner/meter"
)

// sharedCode is the compiled code of all modules that differ only in their data and custom sections, as TypeScript plugins do. It dominates an
// idle plugin's memory, and compiling it dominates the start. It has no mutable state: memory, globals and tables belong to an instance.
type sharedCode struct {
	key codeKey

	decoding sync.Mutex    // held while the next five are set
	module   meter.Module  // without its bytes and passive data
	size     int           // of the rewritten module; 0 until that is known
	input    compilerInput // until it is compiled
	outline  []byte        // until it is compiled; nil without a cache
	entry    string        // of the compile cache, with the meter's output for the first module that had this code

	folder   atomic.Pointer[string] // the entry with its machine code; nil: none
	compiled atomic.Bool

	compiling contextMutex // held for a whole compilation, which sets the next four
	isStored  bool         // the machine code is in a cache
	runtime   wazero.Runtime
	cache     wazero.CompilationCache // nil without a cache directory
	code      wazero.CompiledModule
}

// codeKey is what two modules must have in common to share code. It covers every byte that the compiler's input is made from.
type codeKey struct {
	cacheSettings
	rewritten bool                  // hash is set, and not input. No module can pose as one that was checked
	hash      [sha256.Size]byte     // of the meter's output
	input     unique.Handle[string] // the meter's input, which is faster to compare than to hash
}

type cacheSettings struct {
	cacheDir   string
	trustCache bool
}

var codes shared[codeKey, *sharedCode]

// codeOf returns the code for key, not necessarily compiled. It calls rewrite unless another module has. The caller must release it.
func codeOf(key codeKey, rewrite func() (*meteredCode, error)) (*sharedCode, error) {
	c := codes.acquire(key, func() *sharedCode { return &sharedCode{key: key, compiling: make(contextMutex, 1)} })
	c.decoding.Lock()
	defer c.decoding.Unlock()
	if c.size > 0 {
		return c, nil
	}
	metered, err := rewrite()
	if err != nil {
		_ = c.release() // nothing is in it yet
		return nil, err
	}
	c.module, c.size, c.input, c.outline, c.entry = metered.Module, metered.Size, metered.wasm, metered.outline, metered.entry
	c.module.PassiveData = nil
	if c.outline != nil {
		// Entries that are named by the hash itself are from release 0.8, and have another layout.
		name := sha256.Sum256(metered.Hash[:])
		c.folder.Store(new(filepath.Join(key.cacheDir, hex.EncodeToString(name[:]))))
	}
	return c, nil
}

// release ends one use. The last one frees the code.
func (c *sharedCode) release() error {
	if !codes.release(c.key) || c.runtime == nil {
		return nil
	}
	return c.free()
}

func (c *sharedCode) free() error {
	err := c.runtime.Close(context.Background()) // no attempt is running in it
	if c.cache != nil {
		err = cmp.Or(err, c.cache.Close(context.Background()))
	}
	c.runtime, c.cache, c.code = nil, nil, nil
	return err
}

// compile compiles the module to native code, once. cached reports that this call did not have to.
func (c *sharedCode) compile(ctx context.Context, o *Options) (cached bool, err error) {
	if err := c.compiling.lock(ctx); err != nil {
		return false, err
	}
	defer c.compiling.unlock()
	if c.compiled.Load() {
		return true, nil
	}
	if cached, err = c.compileCached(ctx, o); err != nil {
		return false, err
	}
	c.input, c.outline = nil, nil
	c.compiled.Store(true)
	if c.module.Cost.Large {
		debug.FreeOSMemory() // an idle host would keep the garbage for minutes, and its budget counts that
	}
	return cached, nil
}

// machineCode estimates the bytes that the code takes outside of the Go heap.
func (c *sharedCode) machineCode() int64 {
	if !c.compiled.Load() {
		return 0
	}
	return c.module.Cost.MachineCode
}

// compileIn compiles with a cache in dir, or without one. On an error nothing is left behind.
func (c *sharedCode) compileIn(ctx context.Context, wasm []byte, dir string, workers int) (err error) {
	cfg := wazero.NewRuntimeConfig().WithCoreFeatures(features).WithDebugInfoEnabled(true)
	if dir != "" {
		if c.cache, err = wazero.NewCompilationCacheWithDir(dir); err != nil {
			return fmt.Errorf("compile cache: %w", err)
		}
		cfg = cfg.WithCompilationCache(c.cache)
	}
	c.runtime = wazero.NewRuntimeWithConfig(ctx, cfg)
	defer func() {
		if err != nil {
			_ = c.free() // report the other error instead
		}
	}()
	if err := provide(ctx, c.runtime); err != nil {
		return err
	}
	c.code, err = c.runtime.CompileModule(experimental.WithCompilationWorkers(ctx, workers), wasm)
	if err != nil {
		return fmt.Errorf("it does not compile: %w", err)
	}
	return nil
}

// workers is how many goroutines compile the module.
func (c *sharedCode) workers() int { return min(runtime.GOMAXPROCS(0), c.module.CompileWorkers) }
