package pluginbuild

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// complaintsC matches the errors of clang and its linker.
var complaintsC = regexp.MustCompile(`(?m)^.*error: .*$`)

// freestanding are the headers that come with the compiler. Any other needs the WASI C library.
var freestanding = map[string]bool{
	"float.h": true, "iso646.h": true, "limits.h": true, "stdalign.h": true, "stdarg.h": true, "stdbool.h": true, "stddef.h": true, "stdint.h": true,
	"stdnoreturn.h": true, "wasm_simd128.h": true,
}

var include = regexp.MustCompile(`(?m)^\s*#\s*include\s*<([^>]+)>`)

// compileC compiles all .c files of a folder with clang.
func compileC(ctx context.Context, dir, temp string) ([]byte, error) {
	for _, program := range []string{"clang", "wasm-ld"} {
		if _, err := exec.LookPath(program); err != nil {
			return nil, &missingError{"a plugin in C needs clang and lld, and there is no " + program + " on PATH", "apt-get install clang lld"}
		}
	}
	library, err := wantsLibrary(dir)
	if err != nil {
		return nil, err
	}
	compile := []string{"--target=wasm32", "-ffreestanding"}
	link := []string{"--target=wasm32", "-nostdlib", "-Wl,--no-entry"}
	if library {
		if _, err := os.Stat(wasiHeaders); err != nil {
			return nil, &missingError{"this plugin includes headers of the C library, and there is none for WebAssembly", "apt-get install wasi-libc libclang-rt-dev-wasm32"}
		}
		compile, link = []string{"--target=wasm32-wasi"}, []string{"--target=wasm32-wasi", "-mexec-model=reactor"}
	}
	clang := tool{program: "clang", dir: dir, errors: complaintsC}
	compile = append(compile, "-O2", "-mbulk-memory", "-fno-caret-diagnostics", "-Werror=unused-result", "-Werror=implicit-function-declaration", "-Werror=return-type", "-c")
	for _, source := range glob(dir, "*.c") {
		object := filepath.Join(temp, strings.TrimSuffix(filepath.Base(source), ".c")+".o")
		if err := clang.run(ctx, append(compile, "-o", object, filepath.Base(source))...); err != nil {
			return nil, err
		}
		link = append(link, object)
	}
	// Link in a separate step without -O, since with it clang would run whatever wasm-opt is on PATH. With the stack first, an overflow traps.
	out := filepath.Join(temp, "plugin.wasm")
	if err := clang.run(ctx, append(link, "-Wl,--stack-first", "-Wl,-z,stack-size=262144", "-o", out)...); err != nil {
		return nil, err
	}
	return os.ReadFile(out)
}

// wasiHeaders exists if the WASI C library is installed.
const wasiHeaders = "/usr/include/wasm32-wasi/stdio.h"

// wantsLibrary reports whether a source or header of dir includes a header of the C library.
func wantsLibrary(dir string) (bool, error) {
	for _, file := range glob(dir, "*.[ch]") {
		text, err := os.ReadFile(file)
		if err != nil {
			return false, err
		}
		for _, header := range include.FindAllSubmatch(text, -1) {
			if !freestanding[string(header[1])] {
				return true, nil
			}
		}
	}
	return false, nil
}
