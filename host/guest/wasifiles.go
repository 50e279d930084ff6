package guest

import (
	"context"
	"strings"
	"sync"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"

	"parley/host/guest/internal/memfs"
	"parley/internal/runner/packed"
)

// Costs, as the number of bytes that could be copied in the same time.
const (
	fileCallCost = 2048
	elementCost  = 64 // of each byte of a path, and of each buffer of a read or write
)

const lastStandardStream = 2

// wazeroWASI are wazero's own WASI functions by name. They keep no state, so they outlive their runtime.
var wazeroWASI = sync.OnceValue(func() map[string]api.FunctionDefinition {
	ctx := context.Background()
	r := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfigInterpreter())
	defer r.Close(ctx)
	module, err := wasi_snapshot_preview1.NewBuilder(r).Compile(ctx)
	if err != nil {
		panic(err) // cannot fail: it has no input
	}
	return module.ExportedFunctions()
})

// parameterBound limits a parameter that wazero would loop over or allocate for, before the file system can object.
type parameterBound struct {
	most  uint32
	errno int64
}

// parameterBounds has wazero's parameter names as its keys.
var parameterBounds = map[string]parameterBound{
	"iovs_len":     {maxVectors, wasiInval},
	"path_len":     {packed.MaxPathBytes, wasiNameTooLong},
	"old_path_len": {packed.MaxPathBytes, wasiNameTooLong},
	"new_path_len": {packed.MaxPathBytes, wasiNameTooLong},
	"to":           {4 * memfs.MaxOpen, wasiBadf}, // fd_renumber grows the descriptor table to this size
}

// standardStreamFunctions replace wazero's functions for stdin, stdout and stderr.
var standardStreamFunctions = map[string]wasiFunction{
	"fd_read": fdRead, "fd_write": fdWrite, "fd_pread": badDescriptor, "fd_pwrite": badDescriptor,
	// If a stream could be closed, a file would get its descriptor, and writes to that file would go to the log.
	"fd_close": func(*instance, api.Memory, []uint64) int64 { return 0 },
}

func badDescriptor(*instance, api.Memory, []uint64) int64 { return wasiBadf }

// fileFunction returns the replacement of a WASI function for files or sockets, and nil for any other.
func fileFunction(name string, original api.FunctionDefinition) wasiFunction {
	switch family, _, _ := strings.Cut(name, "_"); family {
	case "sock":
		return badDescriptor
	case "path":
		return meteredFileFunction(original)
	case "fd":
		onFile, onStream := meteredFileFunction(original), standardStreamFunctions[name]
		return func(in *instance, mem api.Memory, stack []uint64) int64 {
			if onStream != nil && uint32(stack[0]) <= lastStandardStream {
				return onStream(in, mem, stack)
			}
			return onFile(in, mem, stack)
		}
	}
	return nil
}

// meteredFileFunction bounds the parameters of one of wazero's functions, charges for it, and adds the error numbers that wazero lacks.
func meteredFileFunction(original api.FunctionDefinition) wasiFunction {
	call := original.GoFunction().(api.GoModuleFunction)
	bounds := make([]parameterBound, len(original.ParamNames()))
	for i, name := range original.ParamNames() {
		bounds[i] = parameterBounds[name]
	}
	return func(in *instance, _ api.Memory, stack []uint64) int64 {
		in.charge(fileCallCost)
		for i, bound := range bounds {
			if bound.most == 0 {
				continue
			}
			if uint32(stack[i]) > bound.most {
				return bound.errno
			}
			in.charge(int(uint32(stack[i])) * elementCost)
		}
		call.Call(&in.call, in.module, stack)
		switch {
		case stack[0] != wasiIO:
			return int64(stack[0])
		case in.files.Exceeded == memfs.OpenFiles:
			return wasiTooManyOpen
		}
		return wasiNoSpace
	}
}
