package guest

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tetratelabs/wazero/api"

	"parley/internal/runner/meter"
	"parley/sdk/abi"
)

// Import modules besides abi.Module.
const (
	wasiModule  = "wasi_snapshot_preview1"
	abortModule = "env"
)

var magic = []byte("\x00asm")

// isComponent reports whether wasm is a component of any version, by the layer field 1 in the upper half of its version.
func isComponent(wasm []byte) bool {
	return len(wasm) >= 8 && bytes.HasPrefix(wasm, magic) && wasm[6] == 1 && wasm[7] == 0
}

func meterOptions() meter.Options { return meter.Options{DetachPassiveData: canAttachData()} }

// decode decodes and rewrites the module. Input that is not WebAssembly at all gets a simpler error than the decoder's.
func decode(wasm []byte) (meter.Module, error) {
	switch {
	case isComponent(wasm):
		return meter.Module{}, errors.New("it is a WebAssembly component (WASI 0.2), but a handler must be a core module: build it for WASI preview 1, " +
			"with --target wasm32-wasip1 in Rust, -target=wasip1 in TinyGo, GOOS=wasip1 in Go, or with `parley plugin build`")
	case !bytes.HasPrefix(wasm, magic):
		return meter.Module{}, errors.New("it is not a WebAssembly module (it does not start with \\0asm): pass the .wasm output of `parley plugin build` or a compiler")
	}
	module, err := meter.Rewrite(wasm, meterOptions())
	if err != nil {
		return meter.Module{}, fmt.Errorf("it is rejected: %w", err)
	}
	return module, nil
}

// check rejects a module that cannot be a handler under limits.
func check(m meter.Module, info Info, limits Limits) error {
	if err := checkMemory(m, limits); err != nil {
		return err
	}
	entry := abi.Handle
	want := "() -> (i32)"
	if info.Command {
		entry, want = abi.Start, "() -> ()"
	}
	e, ok := m.Export(entry)
	switch {
	case !ok:
		return fmt.Errorf("it exports no function %s: export %s as () -> i32, or build a WASI command that exports %s", abi.Handle, abi.Handle, abi.Start)
	case e.Kind != meter.Func || e.Func.String() != want:
		return fmt.Errorf("its export %s is %s: it must be a function %s", entry, shape(e.Kind, e.Func), want)
	}
	if e, ok := m.Export(abi.Initialize); ok && !info.Command && (e.Kind != meter.Func || e.Func.String() != "() -> ()") {
		return fmt.Errorf("its export %s is %s: it must be a function () -> ()", abi.Initialize, shape(e.Kind, e.Func))
	}
	for _, i := range m.Imports {
		if err := checkImport(i); err != nil {
			return err
		}
	}
	return nil
}

// goBuildRemedy is how a Go handler is built.
const goBuildRemedy = "build it with `parley plugin build`, or with `GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared`"

// goUninitialized is the message with which Go's runtime rejects a call of an export. Other languages' commands may export a handler that works.
var goUninitialized = []byte("wasmexport function called before runtime initialization")

// checkGoBuild rejects the Go modules that compile, and can handle no message.
func checkGoBuild(wasm []byte, m meter.Module) error {
	if slices.ContainsFunc(m.Imports, func(i meter.Import) bool { return i.Module == "gojs" }) {
		return errors.New("it was built for a browser, with GOOS=js: " + goBuildRemedy)
	}
	_, hasHandler := m.Export(abi.Handle)
	_, hasMain := m.Export(abi.Start)
	_, hasInitializer := m.Export(abi.Initialize)
	if hasHandler && hasMain && !hasInitializer && bytes.Contains(wasm, goUninitialized) {
		return errors.New("it is a Go handler that was built as a command, so its runtime would never start: " + goBuildRemedy)
	}
	return nil
}

// shape describes an import or export for an error message.
func shape(k meter.Kind, f meter.Signature) string {
	if k == meter.Func {
		return "a function " + f.String()
	}
	return "a " + k.String()
}

// checkMemory rejects a module that has no memory of its own, or whose memory is beyond its limit from the start.
func checkMemory(m meter.Module, limits Limits) error {
	e, ok := m.Export(abi.Memory)
	switch {
	case !ok || e.Kind != meter.Mem || len(m.Memories) == 0:
		return fmt.Errorf("it exports no memory named %q: the host reads and writes messages there", abi.Memory)
	case m.Memories[0].Imported:
		return fmt.Errorf("it imports its memory: define the memory in the module and export it as %q", abi.Memory)
	case m.Memories[0].Min > limits.pages():
		return fmt.Errorf("its initial memory of %s exceeds the limit of %s: raise limits.memory, or build it with less",
			mib(m.Memories[0].Min), mib(limits.pages()))
	}
	return nil
}

// mib writes a number of pages as MiB.
func mib(pages uint32) string {
	if pages%16 == 0 {
		return fmt.Sprintf("%d MiB", pages/16)
	}
	return fmt.Sprintf("%d KiB", pages*64)
}

// checkImport rejects an import that the host does not provide.
func checkImport(i meter.Import) error {
	want, known := importType(i)
	switch {
	case i.Kind == meter.Func && known && want == i.Func.String():
		return nil
	case i.Kind == meter.Func && known:
		return fmt.Errorf("it imports %s.%s as %s, but the host provides %s: build it with an SDK of this version", i.Module, i.Name, i.Func, want)
	case i.Module == abi.Module:
		return fmt.Errorf("it imports %s.%s, which this version does not have: see parley docs abi, or update Parley", i.Module, i.Name)
	case strings.HasPrefix(i.Module, "parley_"):
		return fmt.Errorf("it imports from %s, but this version supports only %s: update Parley", i.Module, abi.Module)
	case i.Module == wasiModule:
		return fmt.Errorf("it imports %s.%s, which is not a WASI preview 1 function", i.Module, i.Name)
	}
	return fmt.Errorf("it imports %s %s.%s: a handler may import functions of %s, %s and %s.abort only",
		i.Kind, i.Module, i.Name, abi.Module, wasiModule, abortModule)
}

// importType returns the type that the host has for an import.
func importType(i meter.Import) (string, bool) {
	switch i.Module {
	case abi.Module:
		if f, ok := abi.Lookup(i.Name); ok {
			_, params, results := signature(f)
			return valueTypes(params) + " -> " + valueTypes(results), true
		}
	case wasiModule:
		if f, ok := wazeroWASI()[i.Name]; ok {
			return valueTypes(f.ParamTypes()) + " -> " + valueTypes(f.ResultTypes()), true
		}
	case abortModule:
		return "(i32, i32, i32, i32) -> ()", i.Name == "abort"
	}
	return "", false
}

func valueTypes(types []api.ValueType) string {
	names := make([]string, len(types))
	for i, t := range types {
		names[i] = api.ValueTypeName(t)
	}
	return "(" + strings.Join(names, ", ") + ")"
}
