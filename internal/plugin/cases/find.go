package cases

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"parley/broker"
	"parley/internal/config"
)

// Folder is the subfolder of a plugin that holds its cases.
const Folder = "cases"

// Find loads the case files at path: one file, or all .yaml and .yml files of a folder, in name order. Its error is an
// ErrInvalid.
func Find(path string) ([]*File, error) {
	paths := []string{path}
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		paths, err = within(path)
	}
	if os.IsNotExist(err) || err == nil && len(paths) == 0 {
		return nil, broker.ErrInvalid.With("there are no cases in %s: write them into a file such as %s (see parley docs plugin-tests), or name them with --cases", path, filepath.Join(path, "handler.yaml"))
	}
	if err != nil {
		return nil, broker.ErrInvalid.With("the cases in %s cannot be read: %v", path, err)
	}
	var files []*File
	for _, p := range paths {
		f, err := Load(p)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// within returns the case files in dir and its subfolders, in name order. dir is not treated as a glob pattern.
func within(dir string) (paths []string, err error) {
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		ext, path := strings.ToLower(filepath.Ext(name)), filepath.Join(dir, name)
		if err == nil && !e.IsDir() && (ext == ".yaml" || ext == ".yml") && (name == e.Name() || hasCases(path)) {
			paths = append(paths, path)
		}
		return err
	})
	return paths, err
}

var casesKey = regexp.MustCompile(`(?m)^[ {"']*cases["']? *:`)

// hasCases distinguishes a file of cases from other YAML that a subfolder may hold, such as message bodies. One that cannot be read is left for Load to
// report.
func hasCases(path string) bool {
	text, err := config.ReadText(path, config.MaxFileBytes)
	return err != nil || casesKey.Match(text)
}
