package build

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
)

// commandTag makes the SDK serve a WASI command, and export no handler.
const commandTag = "parley_command"

// program is what a build must know about a main package before compiling it.
type program struct {
	isCommand       bool
	importsNetHTTP  bool
	patches         []patch
	needsHTTPImport bool // it lacks the import of parley/sdk/http, and its copy of the SDK is recent enough to supply it
	needsOtelImport bool // it uses the OpenTelemetry API, and its copy of the SDK has parley/sdk/otel
	otelTags        []string
}

// listedPackage is a part of the output of go list.
type listedPackage struct {
	ImportPath, Dir   string
	GoFiles, Deps     []string
	SFiles, SysoFiles []string
	Module            struct{ Version string }
}

// list runs go list, which also lists the packages that have errors.
func (c *compiler) list(ctx context.Context, args ...string) (all []listedPackage, _ error) {
	text, err := c.runWithOverlay(ctx, "list", append([]string{"-e"}, args...)...)
	for decoder := json.NewDecoder(bytes.NewReader(text)); err == nil && decoder.More(); {
		all = append(all, listedPackage{})
		err = decoder.Decode(&all[len(all)-1])
	}
	return all, err
}

// inspect leaves errors in the source to the compiler.
func (c *compiler) inspect(ctx context.Context) (program, error) {
	const sdkHTTP, sdkFlow = sdkModule + "/sdk/http", sdkModule + "/sdk/flow"
	listed, err := c.list(ctx, "-json=ImportPath,GoFiles,Deps,Module", ".", sdkHTTP, sdkFlow)
	if err != nil {
		return program{}, err
	}
	var main listedPackage
	sdkHasHook, sdkHasTimeline := false, false
	for _, p := range listed {
		switch p.ImportPath {
		case sdkHTTP:
			sdkHasHook = slices.Contains(p.GoFiles, "hook.go")
		case sdkFlow:
			sdkHasTimeline = slices.Contains(p.GoFiles, timelineFile)
		default:
			main = p
		}
	}
	importsSDK := slices.Contains(main.Deps, sdkModule+"/sdk")
	if err := checkRegistration(c.dir, main.GoFiles); importsSDK && err != nil {
		return program{}, err
	}
	p := program{
		isCommand:      !importsSDK && !slices.ContainsFunc(main.GoFiles, c.hasEmptyMain),
		importsNetHTTP: slices.Contains(main.Deps, "net/http"),
	}
	for _, candidate := range []patch{osPatch, pprofPatch} {
		if slices.Contains(main.Deps, path.Dir(candidate.file)) {
			p.patches = append(p.patches, candidate)
		}
	}
	if sdkHasTimeline && slices.Contains(main.Deps, sdkFlow) {
		p.patches = append(p.patches, timelinePatches...)
	}
	hasUnits := importsSDK || p.isCommand
	p.needsHTTPImport = p.importsNetHTTP && hasUnits && sdkHasHook && !slices.Contains(main.Deps, sdkHTTP)
	if hasUnits && slices.Contains(main.Deps, otelTraceAPI) {
		p.needsOtelImport, p.otelTags, err = c.inspectOtel(ctx, &main)
	}
	return p, err
}

var emptyMain = regexp.MustCompile(`(?m)^func main\(\)\s*\{(\s|//.*)*\}`)

// hasEmptyMain recognizes a plugin whose handler is missing. As a command, it would commit every message without doing anything.
func (c *compiler) hasEmptyMain(file string) bool {
	source, _ := os.ReadFile(filepath.Join(c.dir, file)) // the compiler reports an unreadable file
	return emptyMain.Match(source)
}

// exportsHandler looks for the entry of the export section: the name's length, the name, and 0 for a function.
func exportsHandler(wasm []byte) bool { return bytes.Contains(wasm, []byte("\x0dparley_handle\x00")) }
