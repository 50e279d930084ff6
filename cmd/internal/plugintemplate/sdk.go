package plugintemplate

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/plugin/pluginbuild"
	"parley/sdk/build"
)

// UpdateSDK gives the plugin in dir the SDK of this version in the place of the one that it has, if any. A plugin in Go that is no module yet
// becomes one. It returns the language, and the paths of the files that it wrote or deleted, none when the plugin has that SDK already; each is written whole, so that a call that
// was cut short can be repeated. Errors are broker.ErrInvalid: dir holds no plugin, or cannot be written.
func UpdateSDK(dir string) (lang string, changed []string, err error) {
	lang = pluginbuild.Language(dir)
	i := slices.IndexFunc(languages, func(l language) bool { return l.name == lang })
	if i < 0 {
		return "", nil, broker.ErrInvalid.With("%s contains no plugin: pass a plugin folder", dir)
	}
	all := languages[i].sdk()
	if lang == "go" {
		if err := asModule(dir, all); err != nil {
			return lang, nil, err
		}
		changed, err = forget(dir, all)
	}
	for name, text := range all {
		if lang != "go" {
			name = placed(dir, name)
		}
		to := filepath.Join(dir, filepath.FromSlash(name))
		if old, failed := os.ReadFile(to); err != nil || failed == nil && bytes.Equal(old, text) {
			continue
		}
		err = errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), build.Replace(to, text))
		changed = append(changed, name)
	}
	if err != nil {
		return lang, nil, broker.ErrInvalid.With("the SDK in %s cannot be written: %v", dir, err)
	}
	slices.Sort(changed)
	return lang, changed, nil
}

// placed is where the plugin in dir has the file of its SDK that New would call name: where there is a copy, else there.
func placed(dir, name string) string {
	for _, folder := range []string{path.Dir(name), ".", "src", "assembly"} {
		other := path.Join(folder, path.Base(name))
		if _, err := os.Stat(filepath.Join(dir, filepath.FromSlash(other))); err == nil {
			return other
		}
	}
	return name
}

// asModule adds a go.mod to files when the plugin in dir is in no module yet, and refuses one that finds its SDK elsewhere.
func asModule(dir string, files map[string][]byte) error {
	own, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	if err == nil {
		if !slices.Equal(strings.Fields(replaced(own)), []string{"parley", "=>", "./parley"}) {
			return broker.ErrInvalid.With("%s does not name the folder of the SDK: run `go mod edit -require=parley@v0.0.0 -replace=parley=./parley` there first", filepath.Join(dir, "go.mod"))
		}
		return nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return broker.ErrInvalid.With("%s cannot be read: %v", filepath.Join(dir, "go.mod"), err)
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return broker.ErrInvalid.With("%s: %v", dir, err)
	}
	if whole := enclosing(abs); whole != "" {
		return broker.ErrInvalid.With("%s is part of the Go module in %s, and its own go.mod would cut it off from that module: pass that folder instead", dir, whole)
	}
	plugin := standIn
	if name.MatchString(filepath.Base(abs)) {
		plugin = filepath.Base(abs)
	}
	text, err := templates.ReadFile("go/go.mod.template")
	files["go.mod"] = bytes.ReplaceAll(text, []byte(standIn), []byte(plugin))
	return err
}

// enclosing is the next folder above dir that is a Go module; "" when there is none.
func enclosing(dir string) string {
	for up := filepath.Dir(dir); up != dir; dir, up = up, filepath.Dir(up) {
		if _, err := os.Stat(filepath.Join(up, "go.mod")); err == nil {
			return up
		}
	}
	return ""
}

// replaced is the part of a go.mod that says where the module parley is.
func replaced(mod []byte) string {
	for line := range strings.Lines(string(mod)) {
		line = strings.TrimPrefix(strings.TrimSpace(line), "replace ")
		if strings.HasPrefix(line, "parley ") && strings.Contains(line, "=>") {
			return line
		}
	}
	return ""
}

// forget deletes files of an older SDK that this one has no more.
func forget(dir string, files map[string][]byte) (gone []string, err error) {
	err = filepath.WalkDir(filepath.Join(dir, "parley", "sdk"), func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() || filepath.Ext(path) != ".go" {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if name = filepath.ToSlash(name); err != nil || files[name] != nil {
			return err
		}
		gone = append(gone, name)
		return os.Remove(path)
	})
	return gone, err
}
