package pluginbuild

import (
	"fmt"
	"path/filepath"

	"parley/internal/config"
	"parley/internal/plugin/manifest"
	"parley/internal/runner/packed"
)

// archiveFiles packs the files that a manifest lists. The archive is nil if it lists none.
func archiveFiles(dir string, m *manifest.Manifest) (archive []byte, inputs []string, err error) {
	if len(m.Files) == 0 {
		return nil, nil, nil
	}
	entries, inputs, err := packed.Collect(dir, m.Files)
	if err == nil {
		archive, err = packed.Archive(entries)
	}
	if err != nil {
		return nil, inputs, fmt.Errorf("%s: files: %w", filepath.Join(dir, manifest.File), err)
	}
	return archive, inputs, nil
}

// readPrebuilt returns the module that a manifest names in place of sources. It sets report, unless that is nil.
func readPrebuilt(dir string, m *manifest.Manifest, report *Report) ([]byte, error) {
	path := filepath.FromSlash(m.Module)
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	if report != nil {
		report.Inputs = []string{path}
	}
	code, err := config.ReadFile(path, config.MaxModuleBytes)
	if err != nil {
		return nil, fmt.Errorf("%s: module %s cannot be read: %w", filepath.Join(dir, manifest.File), m.Module, err)
	}
	return code, nil
}

// embed adds the manifest and the files to a module. A prebuilt one loses those that it had, so that the manifest describes the result.
func embed(code []byte, m *manifest.Manifest, archive []byte) ([]byte, error) {
	withFiles, isModule := packed.WithSection(code, packed.FilesSection, archive)
	if !isModule {
		return nil, fmt.Errorf("plugin %s: its module is truncated or is no core WebAssembly module; build it for WASI preview 1", m.Name)
	}
	return manifest.Embed(withFiles, m)
}
