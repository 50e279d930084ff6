package guest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"
)

// wazero decodes, validates and hashes a whole module before it looks for its machine code, and then keeps the function bodies in memory. So the
// cache stores the machine code as that of the module's outline, in which each body is a trap. An outline can run nothing but that machine code.

// wazeroWithOutlines is the version that is known to read function bodies only to validate and compile them.
const wazeroWithOutlines = "v1.12.0"

// canUseOutlines is false with another wazero, which a program that embeds a host may link, and where wazero has only its interpreter.
var canUseOutlines = sync.OnceValue(func() bool {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range info.Deps {
			if module.Path == "github.com/tetratelabs/wazero" && (module.Version != wazeroWithOutlines || module.Replace != nil) {
				return false
			}
		}
	}
	const oneFunction = "\x00asm\x01\x00\x00\x00\x01\x04\x01\x60\x00\x00\x03\x02\x01\x00\x0a\x04\x01\x02\x00\x0b"
	ctx := context.Background()
	r := wazero.NewRuntime(ctx)
	defer r.Close(ctx)
	_, err := r.CompileModule(experimental.WithCompilationWorkers(withoutCompiling(ctx), minWorkers), []byte(oneFunction))
	return errors.Is(err, errNotCached)
})

// withoutCompiling returns a context in which wazero loads from its cache, or fails with errNotCached. It has no API for that, but it reads
// its cache before it checks the context.
func withoutCompiling(ctx context.Context) context.Context {
	cancelled, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	cancel(errNotCached)
	return cancelled
}

// outlineOf returns the outline of a module that comes from meter.Rewrite. Without canUseOutlines, that is the module itself.
func outlineOf(wasm []byte) []byte {
	const trap = "\x03\x00\x00\x0b" // its size, no locals, unreachable, end
	for r := (wasmReader{rest: wasm[8:]}); len(r.rest) > 0 && canUseOutlines(); {
		before := r.readSince(wasm)
		if id, content := r.byte(), r.sized(); id == codeSection {
			count, _ := binary.Uvarint(content)
			bodies := append(binary.AppendUvarint(nil, count), bytes.Repeat([]byte(trap), int(count))...)
			return slices.Concat(before, binary.AppendUvarint([]byte{codeSection}, uint64(len(bodies))), bodies, r.rest)
		}
	}
	return wasm
}
