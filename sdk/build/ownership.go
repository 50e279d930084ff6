package build

import "bytes"

// The SDK follows which attempt and span each goroutine belongs to. These patches let it see when one prints or writes a file, and keep that
// record intact.

// filesTag has the SDK watch which goroutines write files. That costs each attempt a little, so only plugins that open files get it.
const filesTag = "parley_files"

func opensFiles(wasm []byte) bool { return bytes.Contains(wasm, []byte("os.originalOpenFile\x00")) }

var osPatch = patch{"os/file.go", []method{{"File", "Write"}, {"", "OpenFile"}}, `package os

var parleyBeforePrint, parleyBeforeChange func()

func (*File) SetParleyBeforePrint(hook func())  { parleyBeforePrint = hook }
func (*File) SetParleyBeforeChange(hook func()) { parleyBeforeChange = hook }

func (f *File) Write(b []byte) (int, error) {
	if parleyBeforePrint != nil && (f == Stdout || f == Stderr) {
		parleyBeforePrint()
	}
	return f.originalWrite(b)
}

func OpenFile(name string, flag int, perm FileMode) (*File, error) {
	if parleyBeforeChange != nil && flag&(O_WRONLY|O_RDWR|O_CREATE) != 0 {
		parleyBeforeChange()
	}
	return originalOpenFile(name, flag, perm)
}
`}

// pprofPatch keeps pprof.Do from replacing the profiler labels, which hold that record. WebAssembly has no CPU profiler.
var pprofPatch = patch{"runtime/pprof/runtime.go", []method{{"", "SetGoroutineLabels"}}, `package pprof

import "context"

func SetGoroutineLabels(context.Context) {}
`}
