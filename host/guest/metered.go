package guest

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"parley/internal/runner/meter"
	"parley/internal/system/buildinfo"
	"parley/internal/system/diskcache"
)

// meteredFile is the only file of a cache entry with the meter's output. It has a line of JSON, and then the module's outline.
const meteredFile = "metered"

// meteredCode is what the meter makes of a module, after any shared data has been taken out.
type meteredCode struct {
	Module       meter.Module      // without its Bytes
	Hash         [sha256.Size]byte // of the compiler's input
	Size         int               // of the compiler's input
	DataIsShared bool

	data    *sharedData
	entry   string        // in the compile cache; "": none
	isNew   bool          // this process has written the entry
	outline []byte        // of the compiler's input; nil without a cache
	wasm    compilerInput // it holds a whole module
}

// compilerInput returns the rewritten module. It comes from the meter in this process, and never from the cache.
type compilerInput func() ([]byte, error)

// meterOrLoad rewrites a module that has that digest, unless the cache has the result. The caller must close its data.
func (s cacheSettings) meterOrLoad(wasm []byte, digest string) (*meteredCode, error) {
	if s.cacheDir == "" || s.prepare() != nil { // compiling reports that error
		m, _, err := meterModule(wasm, false)
		return m, err
	}
	// A release may reject modules that an earlier one accepted.
	key := sha256.Sum256(fmt.Append(nil, buildinfo.Release, " ", meterOptions().CacheKey(), " ", canUseOutlines(), " ", digest))
	entry := filepath.Join(s.cacheDir, hex.EncodeToString(key[:]))
	if m := loadMetered(entry, wasm); m != nil {
		diskcache.MarkUsed(entry)
		return m, nil
	}
	m, outlineWithData, err := meterModule(wasm, true)
	if err != nil {
		return nil, err
	}
	m.entry, m.isNew = entry, true
	if description, err := json.Marshal(m); err == nil {
		_ = writeSealed(entry, meteredFile, description, []byte("\n"), outlineWithData) // the next start meters it again
	}
	return m, nil
}

func meterModule(wasm []byte, isForCache bool) (m *meteredCode, outlineWithData []byte, err error) {
	module, err := decode(wasm)
	if err != nil {
		return nil, nil, err
	}
	withData := module.Bytes
	m = &meteredCode{data: shareData(&module)}
	input := module.Bytes
	module.Bytes = nil
	m.Module, m.Hash, m.Size, m.DataIsShared = module, sha256.Sum256(input), len(input), m.data != nil
	m.wasm = func() ([]byte, error) { return input, nil }
	if isForCache {
		m.outline, outlineWithData = outlineOf(input), outlineOf(withData)
	}
	return m, outlineWithData, nil
}

// loadMetered returns nil unless the entry is intact, and its data can be shared as it was when the entry was written.
func loadMetered(entry string, wasm []byte) *meteredCode {
	description, outlineWithData, _ := bytes.Cut(readSealed(entry, meteredFile), []byte("\n"))
	m := &meteredCode{entry: entry}
	if json.Unmarshal(description, m) != nil {
		return nil
	}
	m.Module.Bytes = outlineWithData
	if m.DataIsShared {
		if m.data = shareData(&m.Module); m.data == nil {
			return nil
		}
	}
	m.outline, m.Module.Bytes = m.Module.Bytes, nil
	original, hash, dataIsShared := bytes.Clone(wasm), m.Hash, m.DataIsShared // the caller may reuse wasm
	m.wasm = func() ([]byte, error) {
		module, err := decode(original)
		if err != nil {
			return nil, err
		}
		if dataIsShared {
			module.Bytes, _ = cutData(module.Bytes)
		}
		if sha256.Sum256(module.Bytes) != hash {
			return nil, errors.Join(errors.New("the compile cache had the output of another build of this release: try again"), os.RemoveAll(entry))
		}
		return module.Bytes, nil
	}
	return m
}
