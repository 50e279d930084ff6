// Package plugintemplate makes the folder of a new plugin.
//
// Each language has a template, a folder of this package that builds and passes its tests as it stands, and an entry in the list of
// languages, which adds the files of its SDK. The folder shared is in every new plugin: all templates do the same. A file whose name ends in
// .template loses that ending: it cannot stand in this repository under its own name.
//
// It is called by the commands plugin new, for which it writes the new folder and touches nothing else, and plugin sdk.
package plugintemplate

import (
	"bytes"
	"embed"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/text/near"
	"parley/sdk"
	"parley/sdk/build"
)

// standIn is what a template calls its plugin.
const standIn = "newplugin"

// maxName is the greatest length of a plugin's name here, in bytes. It becomes a folder, a queue and a package.
const maxName = 64

//go:embed all:go all:rust all:c all:assemblyscript all:zig all:typescript all:javascript
var templates embed.FS

//go:embed shared workflow
var shared embed.FS

// language is one that plugins can be written in.
type language struct {
	name string                   // as people say it to --lang, and the folder of its template
	sdk  func() map[string][]byte // the files of its SDK, by their path in the plugin's folder
}

// languages has the default first.
var languages = []language{
	{"go", goSDK},
	{"rust", fileSDK("rust", "src/parley.rs")},
	{"c", fileSDK("c", "parley.h")},
	{"assemblyscript", fileSDK("assemblyscript", "assembly/parley.ts")},
	{"zig", fileSDK("zig", "parley.zig")},
	{"typescript", fileSDK("typescript", "parley.d.ts")},
	{"javascript", fileSDK("typescript", "parley.d.ts")},
}

// fileSDK is an SDK of one file, which has the same place in its own folder and in a plugin's.
func fileSDK(folder, file string) func() map[string][]byte {
	return func() map[string][]byte {
		text, err := sdk.OtherLanguages.ReadFile(folder + "/" + file)
		if err != nil {
			panic("the embedded SDK cannot be read: " + err.Error())
		}
		return map[string][]byte{file: text}
	}
}

// goSDK is the SDK as a module in the folder parley, which go.mod names.
func goSDK() map[string][]byte {
	files := map[string][]byte{}
	for name, text := range build.Module() {
		files["parley/"+name] = text
	}
	return files
}

// Languages are the names that New knows, the default first.
func Languages() []string {
	var names []string
	for _, l := range languages {
		names = append(names, l.name)
	}
	return names
}

// name is what is a folder, a queue, and a package in every language.
var name = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9_-]*$`)

// device is what no folder is called on Windows, and so no Go module anywhere.
var device = regexp.MustCompile(`^(?i:con|prn|aux|nul|com\d|lpt\d)$`)

// New makes the folder dir, which must not be there yet, with a plugin called plugin in a language of Languages. The folder is complete or not
// there at all. It returns the paths of its files, with slashes, without those of the SDK. Errors are broker.ErrInvalid: a name or language
// that cannot be, a folder that is there already or cannot be written.
func New(dir, lang, plugin string) ([]string, error) { return create(dir, lang, plugin, false) }

// NewWorkflow is New for a workflow, which can be written in Go, TypeScript or JavaScript.
func NewWorkflow(dir, lang, plugin string) ([]string, error) { return create(dir, lang, plugin, true) }

func create(dir, lang, plugin string, workflow bool) ([]string, error) {
	i := slices.IndexFunc(languages, func(l language) bool { return l.name == lang })
	if i < 0 {
		all := Languages()
		return nil, broker.ErrInvalid.With("there is no template for language %q; %s", lang, near.Hint(lang, all, "use one of "+strings.Join(all, ", ")))
	}
	if !name.MatchString(plugin) || len(plugin) > maxName {
		return nil, broker.ErrInvalid.With("invalid plugin name %q: use a letter followed by letters, digits, - and _, at most %d characters", plugin, maxName)
	}
	if device.MatchString(plugin) {
		return nil, broker.ErrInvalid.With("%s is a reserved device name, which Windows and the go command reject as a folder name: choose another one", plugin)
	}
	own, err := files(templates, languages[i].name, plugin)
	if err != nil {
		return nil, err
	}
	overlays := []string{"shared"}
	if workflow {
		overlays = []string{"workflow/shared", "workflow/" + lang}
		delete(own, "main_test.go")
	}
	for _, overlay := range overlays {
		more, err := files(shared, overlay, plugin)
		if err != nil {
			return nil, broker.ErrInvalid.With("the SDK for %s has no workflows: use go, typescript or javascript", lang)
		}
		maps.Copy(own, more)
	}
	addWorkspace(dir, own)
	all := languages[i].sdk()
	maps.Copy(all, own)
	if err := write(dir, all); err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(own)), nil
}

// files are those of a template, for a plugin of that name.
func files(from embed.FS, template, plugin string) (map[string][]byte, error) {
	all := map[string][]byte{}
	err := fs.WalkDir(from, template, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := from.ReadFile(file)
		to := strings.TrimSuffix(strings.TrimPrefix(file, template+"/"), ".template")
		all[strings.ReplaceAll(to, standIn, plugin)] = bytes.ReplaceAll(text, []byte(standIn), []byte(plugin))
		return err
	})
	return all, err
}

// write makes the folder dir with files. It fills another folder beside it first, so that nobody ever sees half of it.
func write(dir string, files map[string][]byte) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return broker.ErrInvalid.With("%v", err)
	}
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
		return broker.ErrInvalid.With("%s already exists and was not overwritten: choose another name, or another folder with --dir", dir)
	}
	temp, err := os.MkdirTemp(filepath.Dir(dir), ".parley-new-")
	if err != nil {
		return broker.ErrInvalid.With("folder %s cannot be created: %v", dir, err)
	}
	defer os.RemoveAll(temp) // gone when it was renamed
	for name, text := range files {
		to := filepath.Join(temp, filepath.FromSlash(name))
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, text, 0o644)); err != nil {
			return broker.ErrInvalid.With("folder %s cannot be created: %v", dir, err)
		}
	}
	if err := errors.Join(os.Chmod(temp, 0o755), os.Rename(temp, dir)); err != nil {
		return broker.ErrInvalid.With("folder %s cannot be created: %v", dir, err)
	}
	return nil
}
