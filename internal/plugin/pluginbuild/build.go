// Package pluginbuild compiles plugin folders for the CLI. A compiler error is the user's to fix, so it becomes a
// broker.ErrInvalid.
//
// A folder's files determine its language, and each language has its own file in this package. A folder's plugin.yaml goes
// into its module. It is called by the commands plugin build, serve, dev and demo.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package pluginbuild

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/plugin/manifest"
)

// Compile returns the module of the plugin in dir. Errors are one-line ErrInvalid errors, or those of ctx.
func Compile(ctx context.Context, dir string) ([]byte, error) {
	return compileWithManifest(ctx, dir, nil, compile)
}

// Report describes a build.
type Report struct {
	// Inputs are the files that the compiler has read, and the folders in which a new file matters. Files in the plugin's folder may be left out.
	Inputs  []string
	Warning string // "" for none
}

// CompileAndReport is Compile, and returns a report after an error too.
func CompileAndReport(ctx context.Context, dir string) (code []byte, report Report, err error) {
	code, err = compileWithManifest(ctx, dir, &report, compile)
	return code, report, err
}

// sourceCompiler compiles the sources in dir. It sets report, unless that is nil.
type sourceCompiler func(ctx context.Context, dir string, report *Report) ([]byte, error)

func compileWithManifest(ctx context.Context, dir string, report *Report, compile sourceCompiler) ([]byte, error) {
	m, err := Manifest(dir) // first, so that a bad manifest fails before a slow compilation
	if err != nil {
		return nil, err
	}
	if m == nil {
		code, err := compile(ctx, dir, report)
		return code, invalid(ctx, err)
	}
	var code []byte
	archive, files, err := archiveFiles(dir, m)
	switch {
	case err != nil:
	case m.Module != "":
		code, err = readPrebuilt(dir, m, report)
	default:
		code, err = compile(ctx, dir, report)
	}
	if report != nil {
		report.Inputs = append(report.Inputs, files...)
	}
	if err == nil {
		code, err = embed(code, m, archive)
	}
	return code, invalid(ctx, err)
}

// Manifest reads the plugin.yaml of a plugin's folder, nil when it has none. Errors are ErrInvalid with the line.
func Manifest(dir string) (*manifest.Manifest, error) {
	path := filepath.Join(dir, manifest.File)
	if _, err := os.Lstat(path); err != nil {
		other := filepath.Join(dir, "plugin.yml")
		if _, err := os.Lstat(other); err == nil { // ignoring a misnamed manifest would give the plugin more capabilities than its author intends
			return nil, broker.ErrInvalid.With("%s is ignored: rename it to %s", other, manifest.File)
		}
		return nil, nil // the compiler says what is wrong with the folder
	}
	text, err := config.ReadText(path, config.MaxFileBytes)
	if err != nil {
		return nil, broker.ErrInvalid.With("%s cannot be read: %v", path, err)
	}
	return manifest.Parse(path, text)
}

func invalid(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, broker.ErrInvalid):
		return err
	}
	return broker.ErrInvalid.With("%v", err)
}
