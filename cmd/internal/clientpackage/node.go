// Package clientpackage packs the embedded Node and Python clients for npm and pip.
package clientpackage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"parley/clients"
	"parley/internal/system/buildinfo"
)

// TarballName is the file name of the Node client.
const TarballName = "parley-client-" + buildinfo.Release + ".tgz"

// Tarball builds the Node client as a release does. Only tsc can write its type declarations, so npm installs that in a temporary folder.
func Tarball(ctx context.Context) ([]byte, error) {
	if _, err := exec.LookPath("npm"); err != nil {
		return nil, errors.New("the Node client is built with Node.js and npm, and there is no npm on PATH: install Node.js 26 or later")
	}
	dir, err := os.MkdirTemp("", "parley-client-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	sources, _ := fs.Sub(clients.Sources, "node") // the name is valid
	if err := os.CopyFS(dir, sources); err != nil {
		return nil, err
	}
	if err := keepOnlyCompiler(filepath.Join(dir, "package.json")); err != nil {
		return nil, err
	}
	// The lock file pins what is installed. The other flags override settings in the user's environment.
	for _, args := range [][]string{
		{"install", "--include=dev", "--global=false", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"},
		{"run", "build"},
		{"pack", "--ignore-scripts", "--pack-destination", "."},
	} {
		npm := exec.CommandContext(ctx, "npm", args...)
		npm.Dir = dir
		if out, err := npm.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("the Node client is compiled with typescript from the npm registry, and npm %s failed: %w: %s", args[0], err, strings.TrimSpace(string(out)))
		}
	}
	return os.ReadFile(filepath.Join(dir, TarballName))
}

// keepOnlyCompiler drops the linter and the libraries of the client's own tests from a package.json.
func keepOnlyCompiler(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var manifest map[string]json.RawMessage // raw, because the order of the conditions in exports matters
	var all map[string]string
	if err := errors.Join(json.Unmarshal(text, &manifest), json.Unmarshal(manifest["devDependencies"], &all)); err != nil {
		return err
	}
	manifest["devDependencies"] = fmt.Appendf(nil, `{"@types/node": %q, "typescript": %q}`, all["@types/node"], all["typescript"])
	if text, err = json.MarshalIndent(manifest, "", "  "); err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o600)
}
