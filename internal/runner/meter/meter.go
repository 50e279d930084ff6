package meter

import (
	"cmp"
	"fmt"
	"slices"
)

// Version is the generation of the rewriter. To cache its output, use Options.CacheKey.
const Version = 3

// revision changes whenever the same input and options would give other bytes or another count of units. Version cannot, because the value
// of a released constant is part of the API. Hosts cache the output by it, and TestRevisionNamesTheOutput notices a change.
const revision = 2

// Names of what a rewritten module has in addition. Modules that use a reserved name themselves are rejected.
const (
	CounterExport    = "__rt.counter"         // exported mutable i64 global: units left
	StartExport      = "__rt.start"           // exported function () -> () in place of a start function; only where there was one
	CheckpointModule = "__rt"                 // import module of the checkpoint
	CheckpointName   = "checkpoint"           // import name of the checkpoint, type () -> ()
	reservedPrefix   = CheckpointModule + "." // this prefix and CheckpointModule itself are reserved
)

// DefaultTableElements is the total number of table elements a module may have by default: 8 MiB of pointers on a 64-bit host.
// The largest tables of real modules (one element per function) hold some ten thousands.
const DefaultTableElements = 1 << 20

// Options configures Rewrite. Hosts set only DetachPassiveData.
type Options struct {
	// TableElements bounds the number of elements of all own tables of the module together, now and after any table.grow, because
	// a memory limit does not count them. A module that declares more is rejected; growth beyond it fails as the specification
	// allows (table.grow returns -1). Defaults to [DefaultTableElements].
	TableElements uint32

	// DropNames leaves the function names out, so that the runtime keeps none: traps then show indices only. Defaults to keeping
	// them.
	DropNames bool

	// DetachPassiveData leaves passive data segments empty, and returns their content as [Module.PassiveData]. The embedder must put it
	// into each instance before calling it.
	DetachPassiveData bool
}

func (o Options) withDefaults() Options {
	o.TableElements = cmp.Or(o.TableElements, DefaultTableElements)
	return o
}

// CacheKey names the options and the version of the rewriter: with the digest of the input it identifies the output.
func (o Options) CacheKey() string {
	o = o.withDefaults()
	key := fmt.Sprintf("meter%d.%d/tables=%d/names=%t", Version, revision, o.TableElements, !o.DropNames)
	if o.DetachPassiveData {
		key += "/detached"
	}
	return key
}

// Rewrite decodes module completely and returns it with metering added. The same module and options always give the same bytes.
// It is safe for concurrent use, keeps no reference to module and never needs more than a small multiple of its length.
//
// Accepted is WebAssembly 1.0 and 2.0 (SIMD included) with tail calls and extended constant expressions. Everything else is
// rejected with an [*Error]. Types of operands are not checked: an ill-typed module stays ill-typed, and the runtime rejects it.
func Rewrite(module []byte, options Options) (Module, error) {
	options = options.withDefaults()
	d := newDecoder(module, options)
	if err := d.decode(); err != nil {
		return Module{}, err
	}
	e := newEncoder(d)
	out := e.encode()
	if d.err != nil {
		return Module{}, d.err
	}
	return Module{
		Bytes:    slices.Clip(out),
		Imports:  d.imports,
		Exports:  d.exports,
		Memories: d.memories,
		Checks:   e.checks,
		Options:  options,

		CompileWorkers: max(d.work.workers(maxModuleBytes), 1),
		Cost:           d.work.estimate(),
		PassiveData:    e.passiveData,
	}, nil
}
