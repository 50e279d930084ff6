package build

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// CompileConfined is Compile for sources that somebody else wrote. The compiler reads only them, the SDK and the standard library. It
// downloads nothing, and gets none of this process's variables.
//
// dir must be a private copy, with no link in its path and none that leads out of it. temp is an empty folder beside it. run runs each go command.
func CompileConfined(ctx context.Context, dir, temp string, run func(*exec.Cmd) error) ([]byte, error) {
	t, err := confinedToolchain(ctx, temp, run)
	if err != nil {
		return nil, err
	}
	if err := t.checkModFile(ctx, filepath.Join(dir, "go.mod"), temp); err != nil {
		return nil, fmt.Errorf("go.mod of plugin folder %s: %w", dir, err)
	}
	wasm, err := t.compileFolder(ctx, dir, dir, temp)
	if err != nil {
		return nil, errors.New(strings.ReplaceAll(err.Error(), t.goroot, "GOROOT"))
	}
	return wasm, nil
}

// confinedToolchain is the one that a folder without a go.mod would get. It shares only the build cache, which is addressed by content:
// without that, each build would compile the standard library.
func confinedToolchain(ctx context.Context, temp string, run func(*exec.Cmd) error) (toolchain, error) {
	if err := os.WriteFile(filepath.Join(temp, "go.mod"), []byte(defaultModFile), 0o600); err != nil {
		return toolchain{}, err
	}
	out, err := new(toolchain).run(ctx, temp, "env", "-json", "GOROOT", "GOCACHE")
	if err != nil {
		return toolchain{}, err
	}
	var own struct{ GOROOT, GOCACHE string }
	err = json.Unmarshal(out, &own)
	env := []string{
		"GOCACHE=" + own.GOCACHE, "GOTMPDIR=" + temp, "GOENV=off", "GOPROXY=off", "GOSUMDB=off",
		"GOPATH=" + filepath.Join(temp, "gopath"), // the user's module cache may have private code
	}
	return toolchain{goroot: own.GOROOT, confinedEnv: env, runConfined: run}, err
}

// checkModFile rejects a replacement by a folder outside. It writes a missing go.mod, so that none above the folder applies.
func (t *toolchain) checkModFile(ctx context.Context, file, temp string) error {
	if _, err := readModFile(file); errors.Is(err, fs.ErrNotExist) {
		return os.WriteFile(file, []byte(defaultModFile), 0o600)
	} else if err != nil {
		return err
	}
	out, err := t.run(ctx, temp, "mod", "edit", "-json", file)
	if err != nil {
		return err
	}
	type module struct{ Path, Version string }
	var parsed struct{ Replace []struct{ Old, New module } }
	if err := json.Unmarshal(out, &parsed); err != nil {
		return err
	}
	for _, r := range parsed.Replace {
		if r.New.Version == "" && !filepath.IsLocal(r.New.Path) {
			return fmt.Errorf("it replaces %s with %s, which is outside the plugin's folder; copy that into the folder", r.Old.Path, r.New.Path)
		}
	}
	return nil
}

// rejectAssembly must precede each compilation, since build tags decide which files count.
func (c *compiler) rejectAssembly(ctx context.Context) error {
	listed, err := c.list(ctx, "-deps", "-json=Dir,SFiles,SysoFiles", ".")
	if err != nil {
		return err
	}
	for _, p := range listed {
		isStandard := strings.HasPrefix(p.Dir, filepath.Join(c.goroot, "src")+string(filepath.Separator))
		if files := slices.Concat(p.SFiles, p.SysoFiles); len(files) > 0 && !isStandard {
			return fmt.Errorf("%s is assembly or object code, which can include any file; an untrusted build takes only Go", filepath.Join(p.Dir, files[0]))
		}
	}
	return nil
}
