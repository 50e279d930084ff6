package guest

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"parley/host"
	"parley/host/guest/internal/memfs"
	"parley/host/guest/meter"
	"parley/host/internal/packed"
)

// program is a compiled module. All plugins of a process that run the same module share one, since compiled code dominates an idle
// plugin's memory and compiling dominates its start. Limits apply per instance, not here.
type program struct {
	key     programKey
	users   int // protected by programs
	making  sync.Mutex
	made    bool         // it is compiled; protected by making
	wasm    []byte       // the rewritten module until it is made; protected by making
	module  meter.Module // without its bytes
	data    *sharedData  // nil: it is still in the module
	files   *memfs.Tree
	took    atomic.Pointer[host.Compilation]
	starts  uint32 // pages of memory with which it is known to start for any plugin; 0: unknown. Protected by making
	runtime wazero.Runtime
	cache   wazero.CompilationCache // nil without a cache directory
	code    wazero.CompiledModule

	compiling contextMutex // held for a whole compilation; its holder may read made and wasm
}

// programKey is what two plugins must have in common to share a program.
type programKey struct {
	digest, cacheDir string
	trustCache       bool
}

// programs are those in use.
var programs = struct {
	sync.Mutex
	byKey map[programKey]*program
}{byKey: map[programKey]*program{}}

// largeToDecode is the size above which modules are decoded one at a time.
const largeToDecode = 16 << 20

// programOf returns a module's shared program, decoded but not necessarily compiled. The caller must release it.
func programOf(wasm []byte, cacheDir string, trustCache bool) (*program, error) {
	sum := sha256.Sum256(wasm)
	key := programKey{hex.EncodeToString(sum[:]), cacheDir, trustCache}
	programs.Lock()
	g := programs.byKey[key]
	if g == nil {
		g = &program{key: key, compiling: make(contextMutex, 1)}
		programs.byKey[key] = g
	}
	g.users++
	programs.Unlock()

	g.making.Lock()
	defer g.making.Unlock()
	if g.made || g.wasm != nil {
		return g, nil
	}
	if len(wasm) > largeToDecode {
		largeLoads.Lock()
		defer largeLoads.Unlock()
		if err := requireMemoryToDecode(wasm); err != nil {
			_ = g.release() // nothing is in it yet
			return nil, err
		}
	}
	files, err := packed.Files(wasm)
	if err == nil {
		g.module, err = decode(wasm)
	}
	if err != nil {
		_ = g.release() // nothing is in it yet
		return nil, err
	}
	g.data, g.files = shareData(&g.module), memfs.NewTree(files)
	g.wasm, g.module.Bytes = g.module.Bytes, nil
	return g, nil
}

// release ends one use. The last one frees the code and the data.
func (g *program) release() error {
	programs.Lock()
	g.users--
	last := g.users == 0
	if last {
		delete(programs.byKey, g.key)
	}
	programs.Unlock()
	if !last {
		return nil
	}
	g.data.close()
	if g.runtime == nil {
		return nil
	}
	return g.free()
}

func (g *program) free() error {
	err := g.runtime.Close(context.Background()) // no attempt is running in it
	if g.cache != nil {
		if cerr := g.cache.Close(context.Background()); err == nil {
			err = cerr
		}
	}
	g.runtime, g.cache, g.code = nil, nil, nil
	return err
}

// compile compiles the module to native code, once. first reports whether this call did.
func (g *program) compile(ctx context.Context, o *Options) (first bool, err error) {
	if err := g.compiling.lock(ctx); err != nil {
		return false, err
	}
	defer g.compiling.unlock()
	if g.made {
		return false, nil
	}
	start := time.Now()
	cached, err := g.compileCached(ctx, o)
	if err != nil {
		return false, err
	}
	g.took.Store(&host.Compilation{Took: time.Since(start), Cached: cached})
	g.making.Lock()
	g.made, g.wasm = true, nil
	g.making.Unlock()
	if g.module.Cost.Large {
		debug.FreeOSMemory() // an idle host would keep the garbage for minutes, and its budget counts that
	}
	return true, nil
}

// started records that an instance started without any host call, so all others will start too, whatever their configuration.
func (g *program) started(m api.Module) {
	pages, ok := m.Memory().Grow(0)
	if !ok {
		return
	}
	g.making.Lock()
	defer g.making.Unlock()
	g.starts = max(pages, 1)
}

// startsWithin reports whether it is known that the module starts under limits.
func (g *program) startsWithin(limits Limits) bool {
	g.making.Lock()
	defer g.making.Unlock()
	return g.starts > 0 && g.starts <= limits.pages()
}

// compileIn compiles with a cache in dir, or without one. On an error nothing is left behind.
func (g *program) compileIn(ctx context.Context, dir string, workers int) (err error) {
	cfg := wazero.NewRuntimeConfig().WithCoreFeatures(features).WithDebugInfoEnabled(true)
	if dir != "" {
		if g.cache, err = wazero.NewCompilationCacheWithDir(dir); err != nil {
			return fmt.Errorf("compile cache: %w", err)
		}
		cfg = cfg.WithCompilationCache(g.cache)
	}
	g.runtime = wazero.NewRuntimeWithConfig(ctx, cfg)
	defer func() {
		if err != nil {
			_ = g.free() // report the other error instead
		}
	}()
	if err := provide(ctx, g.runtime); err != nil {
		return err
	}
	g.code, err = g.runtime.CompileModule(experimental.WithCompilationWorkers(ctx, workers), g.wasm)
	if err != nil {
		return fmt.Errorf("it does not compile: %w", err)
	}
	return nil
}

// workers is how many goroutines compile the module.
func (g *program) workers() int { return min(runtime.GOMAXPROCS(0), g.module.CompileWorkers) }
