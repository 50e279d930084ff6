package pluginbuild

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"parley/clients"
	"parley/internal/system/diskcache"
	"parley/sdk"
	"parley/sdk/abi"
)

// The names that the main file of a plugin can have.
var (
	typeScriptEntries = []string{"handler.ts", "src/handler.ts"}
	javaScriptEntries = []string{"handler.js", "src/handler.js"}
)

var (
	complaintsScript = regexp.MustCompile(`(?m)^error: .*$|^\[?\w*Error\b.*$`)
	complaintsNPM    = regexp.MustCompile(`(?m)^npm (error|ERR!) .*$`)
)

// firstFile returns the first of names that exists in dir, or "".
func firstFile(dir string, names ...string) string {
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(dir, filepath.FromSlash(name))); err == nil {
			return name
		}
	}
	return ""
}

// isAssemblyScript reports whether dir builds with asc. Such a folder may have a handler.ts too.
func isAssemblyScript(dir string) bool {
	if firstFile(dir, "asconfig.json", "assembly/index.ts") != "" {
		return true
	}
	return firstFile(dir, "index.ts") != "" && firstFile(dir, "package.json") != "" && firstFile(dir, "parley.d.ts") == ""
}

// compileTypeScript bundles a plugin with its npm packages and links it with the JavaScript engine. The work is done by sdk/typescript/build.
func compileTypeScript(ctx context.Context, dir, temp string) ([]byte, error) {
	toolchain, err := installToolchain(ctx, temp)
	if err != nil {
		return nil, err
	}
	out := filepath.Join(temp, "plugin.wasm")
	// The script opens no connection, and loading extra certificates would take a third of its time.
	// The rest trades memory for fewer garbage collections, in esbuild and in Node.
	node := tool{program: "node", dir: dir, env: []string{"NODE_EXTRA_CA_CERTS=", "GOGC=400"}, errors: complaintsScript}
	cache, release := holdCache(ctx, dir)
	defer release()
	if err := node.run(ctx, "--min-semi-space-size=32", buildScript(toolchain, "build.mjs"), dir, scriptEntry(dir), out, cache); err != nil {
		mistakes, isMistake := scriptMistakes(err)
		if !isMistake && ctx.Err() == nil && !strings.HasPrefix(toolchain, temp) {
			return nil, fmt.Errorf("%w; if the build tools are damaged, delete %s, and the next build installs them again", err, filepath.Dir(toolchain))
		}
		return nil, errors.New(mistakes)
	}
	return os.ReadFile(out)
}

func buildScript(toolchain, name string) string {
	return filepath.Join(toolchain, "sdk", "typescript", "build", name)
}

func scriptEntry(dir string) string {
	return firstFile(dir, slices.Concat(typeScriptEntries, javaScriptEntries)...)
}

// scriptMistakes returns the text of the build script's failure, and whether that is about the plugin. Otherwise the script has crashed.
func scriptMistakes(err error) (text string, isMistake bool) {
	text, isMistake = strings.CutPrefix(err.Error(), "error: ")
	return strings.ReplaceAll(text, "; error: ", "; "), isMistake
}

// installing keeps parallel builds from each downloading the same packages.
var installing sync.Mutex

// installToolchain returns the folder of the SDK's sources in the user's cache, below the npm packages that they need. Without a writable cache it
// installs both in temp.
func installToolchain(ctx context.Context, temp string) (string, error) {
	if _, err := exec.LookPath("node"); err != nil {
		return "", &missingError{"a plugin in TypeScript or JavaScript needs Node.js 26 or later to build, and there is no node on PATH", "nvm install 26"}
	}
	installing.Lock()
	defer installing.Unlock()
	packages, sources, err := toolchainFiles()
	if err != nil {
		return "", err
	}
	installIn := func(parent string) (string, error) {
		installed, err := ensureFolder(parent, packages, func(dir string) error { return installPackages(ctx, dir) })
		if err != nil {
			return "", err
		}
		diskcache.MarkUsed(installed)
		return ensureFolder(installed, sources, func(string) error { return nil })
	}
	root := diskcache.DefaultDir()
	cache := diskcache.Toolchains(root)
	if root == "" || os.MkdirAll(cache, 0o700) != nil {
		return installIn(temp)
	}
	toolchain, err := installIn(cache)
	if err != nil && (errors.As(err, new(*fs.PathError)) || strings.Contains(err.Error(), "ENOSPC")) { // read-only or full
		return installIn(temp)
	}
	return toolchain, err
}

// installPackages installs exactly the versions of the lock file, which npm checks against their integrity hashes. No install script runs.
func installPackages(ctx context.Context, dir string) error {
	if _, err := exec.LookPath("npm"); err != nil {
		return &missingError{"the first build of a plugin in TypeScript or JavaScript needs npm, and there is none on PATH", "apt-get install npm"}
	}
	npm := tool{program: "npm", dir: dir, errors: complaintsNPM}
	if err := npm.run(ctx, "ci", "--omit=dev", "--include=optional", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"); err != nil {
		return fmt.Errorf("the first build installs quickjs-wasi, esbuild and polyfills from the npm registry, and npm ci failed: %w", err)
	}
	return nil
}

// toolchainFiles returns the files that describe the npm packages, by name, and the SDK's sources. Those have their paths in the repository,
// because the runtime imports a folder of the Node client.
func toolchainFiles() (packages, sources map[string][]byte, err error) {
	packages, sources = map[string][]byte{}, map[string][]byte{}
	if sources["sdk/typescript/build/abi.json"], err = json.Marshal(abi.Functions); err != nil {
		return nil, nil, err
	}
	add := func(folder string, files fs.FS) error {
		return fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			name, into := folder+path, sources
			if strings.HasPrefix(path, "typescript/package") {
				name, into = entry.Name(), packages
			}
			into[name], err = fs.ReadFile(files, path)
			return err
		})
	}
	return packages, sources, errors.Join(add("sdk/", sdk.TypeScriptToolchain), add("clients/", clients.SharedWithPlugins))
}

// ensureFolder returns a folder in parent that has files and is named by their digest. A new one is completed by finish and then renamed into
// place, so concurrent and interrupted builds never see half of it.
func ensureFolder(parent string, files map[string][]byte, finish func(dir string) error) (string, error) {
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(sum, "%q %d %s", name, len(files[name]), files[name])
	}
	dir := filepath.Join(parent, hex.EncodeToString(sum.Sum(nil)[:8]))
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	draft, err := os.MkdirTemp(parent, "incomplete-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(draft)
	for name, text := range files {
		to := filepath.Join(draft, filepath.FromSlash(name))
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, text, 0o600)); err != nil {
			return "", err
		}
	}
	if err := finish(draft); err != nil {
		return "", err
	}
	if err := os.Rename(draft, dir); err != nil && !errors.Is(err, fs.ErrExist) { // another build may have been first
		return "", err
	}
	return dir, nil
}
