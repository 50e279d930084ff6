package guest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"github.com/tetratelabs/wazero/api"

	"parley/host/guest/internal/memfs"
	"parley/internal/model"
	"parley/internal/runner/packed"
	"parley/internal/system/diskcache"
)

// program is a module: its own data and files, and code that other modules may share. All plugins of a process that run the same module share one.
// Limits apply per instance, not here.
type program struct {
	key  programKey
	took atomic.Pointer[model.Compilation]

	meteredEntry atomic.Pointer[string] // of the compile cache; nil or "": none

	making      sync.Mutex     // held while the fields below are set
	*sharedCode                // nil until the module is decoded
	data        *sharedData    // nil: it is still in the module
	passiveData map[int][]byte // by the index of the segment
	mapped      [][]byte       // those of passiveData that are outside of the Go heap
	files       *memfs.Tree
	isGo        bool
	grewCache   bool
	heapBytes   int64  // of files, and of passiveData that is not mapped
	starts      uint32 // pages of memory with which it is known to start for any plugin; 0: unknown
}

// programKey is what two plugins must have in common to share a program.
type programKey struct {
	cacheSettings
	digest string
}

var programs shared[programKey, *program]

// largeToDecode is the size above which modules are decoded one at a time.
const largeToDecode = 16 << 20

// programOf returns a module's shared program, decoded but not necessarily compiled. The caller must release it.
func programOf(wasm []byte, cacheDir string, trustCache bool) (*program, error) {
	sum := sha256.Sum256(wasm)
	key := programKey{cacheSettings{cacheDir, trustCache}, hex.EncodeToString(sum[:])}
	g := programs.acquire(key, func() *program { return &program{key: key} })
	g.making.Lock()
	defer g.making.Unlock()
	if g.sharedCode != nil {
		return g, nil
	}
	if err := g.decode(wasm); err != nil {
		programs.release(key)
		return nil, err
	}
	return g, nil
}

// decode splits the module into its files, its data and its code.
func (g *program) decode(wasm []byte) error {
	if len(wasm) > largeToDecode {
		largeLoads.Lock()
		defer largeLoads.Unlock()
		if err := requireMemoryToDecode(wasm); err != nil {
			return err
		}
	}
	files, err := packed.Files(wasm)
	if err == nil && !g.findCodeBeforeRewriting(wasm) {
		err = g.findCodeAfterRewriting(wasm)
	}
	if err != nil {
		return err
	}
	g.files, g.isGo = memfs.NewTree(files), isGoModule(wasm)
	g.heapBytes = g.mapLargeSegments()
	for _, file := range files {
		g.heapBytes += int64(len(file.Content))
	}
	return nil
}

// findCodeBeforeRewriting spares a module with passive data the rewriter, which takes longer than the rest of its start, if its code is known. It
// reports false for other modules, and for invalid ones, whose errors must have offsets in the whole module.
func (g *program) findCodeBeforeRewriting(wasm []byte) bool {
	if len(wasm) > largeToDecode || !canAttachData() {
		return false
	}
	rest, passiveData := cutPassiveData(wasm)
	if len(passiveData) == 0 {
		return false
	}
	input := bytes.Join(rest, nil)
	key := codeKey{cacheSettings: g.key.cacheSettings, input: unique.Make(string(input))}
	code, err := codeOf(key, func() (*meteredCode, error) {
		sum := sha256.Sum256(input)
		return g.key.meterOrLoad(input, hex.EncodeToString(sum[:])) // a module with a data count shares no data
	})
	if err != nil {
		return false
	}
	g.sharedCode, g.passiveData = code, passiveData
	g.meteredEntry.Store(&code.entry)
	return true
}

func (g *program) findCodeAfterRewriting(wasm []byte) error {
	metered, err := g.key.meterOrLoad(wasm, g.key.digest)
	if err != nil {
		return err
	}
	g.data, g.passiveData, g.grewCache = metered.data, metered.Module.PassiveData, metered.isNew
	g.meteredEntry.Store(new(metered.entry))
	key := codeKey{cacheSettings: g.key.cacheSettings, hash: metered.Hash, rewritten: true}
	g.sharedCode, err = codeOf(key, func() (*meteredCode, error) { return metered, nil })
	return err
}

// mappedBytes is the memory that the data takes outside of the Go heap.
func (g *program) mappedBytes() int64 {
	size := g.data.size()
	for _, content := range g.mapped {
		size += len(content)
	}
	return int64(size)
}

// release ends one use. The last one frees the data, and the code unless another module has it.
func (g *program) release() error {
	if !programs.release(g.key) {
		return nil
	}
	g.data.close()
	for _, content := range g.mapped {
		release(content)
	}
	return g.sharedCode.release()
}

// compile makes sure that the code is compiled. first reports whether no plugin of this module has done that before.
func (g *program) compile(ctx context.Context, o *Options) (first bool, err error) {
	start := time.Now()
	cached, err := g.sharedCode.compile(ctx, o)
	if err != nil {
		return false, err
	}
	if g.grewCache { // also if only its data is new
		diskcache.Added(g.key.cacheDir, 0)
	}
	compilation := &model.Compilation{Took: time.Since(start), Cached: cached}
	if first = g.took.CompareAndSwap(nil, compilation); !cached {
		g.took.Store(compilation) // a plugin that waited for this one may have overtaken it
	}
	return first, nil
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
