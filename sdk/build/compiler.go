package build

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
)

// compiler has the settings of one build.
type compiler struct {
	toolchain
	dir, temp string
	shown     overlay
	tags      []string
	isCommand bool // build a WASI command, not a handler
}

// compileToFit compiles the package, and recompiles it if the result shows that it needs other build settings.
func (c *compiler) compileToFit(ctx context.Context) ([]byte, error) {
	program, err := c.inspect(ctx)
	if err != nil {
		return nil, err
	}
	c.isCommand = program.isCommand
	if c.isCommand {
		c.tags = append(c.tags, commandTag)
	}
	patches := program.patches
	if program.importsNetHTTP {
		patches, c.tags = append(patches, httpPatches...), append(c.tags, filesTag)
	}
	otelFile := filepath.Join(c.dir, otelImportFile)
	if program.needsOtelImport {
		c.tags = append(c.tags, program.otelTags...)
		if err := c.shown.add(c.temp, otelFile, otelImport); err != nil {
			return nil, err
		}
	}
	if err := c.patchLibrary(ctx, patches); err != nil {
		return nil, err
	}
	importFile := filepath.Join(c.dir, httpImportFile)
	if program.needsHTTPImport {
		if err := c.shown.add(c.temp, importFile, httpImport); err != nil {
			return nil, err
		}
	}
	wasm, err := c.compile(ctx)
	if err != nil {
		return nil, err
	}
	fits := true
	if c.isCommand && exportsHandler(wasm) { // written without the SDK
		delete(c.shown, importFile)
		delete(c.shown, otelFile)
		c.isCommand, fits = false, false
	}
	if program.needsHTTPImport && !sendsRequests(wasm) {
		delete(c.shown, importFile)
		fits = false
	}
	if opensFiles(wasm) && !c.isCommand && !program.importsNetHTTP {
		c.tags, fits = append(c.tags, filesTag), false
	}
	if carriesJSON(wasm) {
		c.tags, fits = append(c.tags, withoutJSON), false
	}
	if usesZones(wasm) {
		if err := c.shown.add(c.temp, filepath.Join(c.dir, "parley_zones.go"), zones); err != nil {
			return nil, err
		}
		fits = false
	}
	if fits {
		return wasm, nil
	}
	return c.compile(ctx)
}

func (c *compiler) patchLibrary(ctx context.Context, patches []patch) error {
	if len(patches) == 0 {
		return nil
	}
	goroot, err := c.patchableRoot(ctx, c.dir, c.temp)
	if err != nil {
		return err
	}
	for _, p := range patches {
		if err := p.apply(goroot, c.temp, c.shown); err != nil {
			return err
		}
	}
	return nil
}

// compile leaves out debug information, but keeps function names for the stack traces of traps.
func (c *compiler) compile(ctx context.Context) ([]byte, error) {
	if c.isConfined() {
		if err := c.rejectAssembly(ctx); err != nil {
			return nil, err
		}
	}
	out, mode := filepath.Join(c.temp, "plugin.wasm"), "c-shared"
	if c.isCommand {
		mode = "exe"
	}
	if _, err := c.runWithOverlay(ctx, "build", "-buildmode="+mode, "-trimpath", "-ldflags=-w", "-o", out, "."); err != nil {
		return nil, err
	}
	return os.ReadFile(out)
}

func (c *compiler) runWithOverlay(ctx context.Context, subcommand string, args ...string) ([]byte, error) {
	text, err := json.Marshal(map[string]any{"Replace": c.shown})
	if err != nil {
		return nil, err
	}
	file := filepath.Join(c.temp, "overlay.json")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return nil, err
	}
	common := []string{subcommand, "-tags=" + strings.Join(c.tags, ","), "-overlay=" + file, "-buildvcs=false"}
	return c.run(ctx, c.dir, append(common, args...)...)
}
