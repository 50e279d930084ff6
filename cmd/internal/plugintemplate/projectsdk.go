package plugintemplate

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"parley/broker"
	"parley/cmd/internal/clientpackage"
	"parley/internal/plugin/pluginbuild"
	"parley/sdk"
	"parley/sdk/build"
)

// packageFolder has the packages that the command supplies. It is not called vendor, which the go command would take for its own.
const packageFolder = "parley-sdk"

// packageIgnoreFile overrides the project's and the user's own rules, which often make git ignore packages and compiled JavaScript.
const packageIgnoreFile = packageFolder + "/.gitignore"

var packageExceptions = []string{"!*.tgz", "!*.whl", "!*.js", "!*.ts"}

// suppliedPatterns match what any version has supplied to a project, by language.
var suppliedPatterns = map[string][]string{
	"typescript": {packageFolder + "/parley/package.json", "parley.d.ts", "*/parley.d.ts"},
	"go":         {"parley/sdk/*.go"},
	"node":       {packageFolder + "/parley-client-*.tgz"},
	"python":     {packageFolder + "/parley_client-*.whl"},
}

// dependencyFiles may name the file of a client, which has its version in its name.
var dependencyFiles = []string{"package.json", "requirements.txt", "pyproject.toml"}

var (
	anyTarball = regexp.MustCompile(packageFolder + `/parley-client-[\w.]+\.tgz`)
	anyWheel   = regexp.MustCompile(packageFolder + `/parley_client-[\w.-]+\.whl`)
)

func withCurrentClients(text []byte) []byte {
	text = anyTarball.ReplaceAllLiteral(text, []byte(packageFolder+"/"+clientpackage.TarballName))
	return anyWheel.ReplaceAllLiteral(text, []byte(packageFolder+"/"+clientpackage.WheelName))
}

// suppliedFiles returns the SDK or the client of a language, by path in the project.
func suppliedFiles(ctx context.Context, lang string) (all map[string][]byte, err error) {
	all = map[string][]byte{}
	switch lang {
	case "go":
		all = goSDK()
	case "node":
		all[packageFolder+"/"+clientpackage.TarballName], err = clientpackage.Tarball(ctx)
	case "python":
		all[packageFolder+"/"+clientpackage.WheelName], err = clientpackage.Wheel()
	case "typescript":
		var module map[string][]byte
		module, err = files(sdk.OtherLanguages, "typescript/package", standIn)
		module["parley.d.ts"] = typeScriptTypes()
		for name, text := range module {
			all[path.Join(packageFolder, "parley", name)] = text
		}
	}
	if err != nil {
		return nil, broker.ErrInvalid.With("%v", err)
	}
	return all, nil
}

func typeScriptTypes() []byte { return fileSDK("typescript", "parley.d.ts")()["parley.d.ts"] }

// InstallCommand returns the command that makes npm or pip use the supplied package of a language, or "" if none is needed.
func InstallCommand(lang string) string {
	wheel := "./" + packageFolder + "/" + clientpackage.WheelName
	return map[string]string{
		"typescript": "npm install --save-dev ./" + packageFolder + "/parley",
		"node":       "npm install ./" + packageFolder + "/" + clientpackage.TarballName,
		"python":     "pip install --force-reinstall --no-deps " + wheel + " && pip install " + wheel, // pip skips a version that it has
	}[lang]
}

func supplied(dir, lang string) (names []string) {
	for _, pattern := range suppliedPatterns[lang] {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		names = append(names, found...)
	}
	return names
}

// UpdateProject gives the project in dir this version's SDK or client for lang, or with "" for each language that it has one for. It returns
// those languages, and the paths of the files that it wrote or deleted. Errors are broker.ErrInvalid.
func UpdateProject(ctx context.Context, dir, lang string) (langs, changed []string, err error) {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, nil, broker.ErrInvalid.With("%s is not a folder: name that of a project, or create one with parley init", dir)
	}
	if langs = []string{lang}; lang == "" {
		langs = slices.DeleteFunc([]string{"typescript", "go", "node", "python"}, func(l string) bool { return supplied(dir, l) == nil })
	}
	if len(langs) == 0 {
		return nil, nil, broker.ErrInvalid.With("%s has no SDK or client to update: add one with --lang typescript, go, node or python", dir)
	}
	for _, lang := range langs {
		more, err := updateLanguage(ctx, dir, lang)
		if err != nil {
			return nil, nil, err
		}
		changed = append(changed, more...)
	}
	slices.Sort(changed)
	return langs, changed, nil
}

func updateLanguage(ctx context.Context, dir, lang string) (changed []string, err error) {
	kind, err := kindOf(lang)
	if err != nil {
		return nil, err
	}
	if lang == "go" {
		if pluginbuild.Language(dir) != lang {
			return nil, broker.ErrInvalid.With("%s has no Go code: run go mod init there first", dir)
		}
		_, changed, err = UpdateSDK(dir)
		return changed, err
	}
	all, err := suppliedFiles(ctx, lang)
	if err != nil {
		return nil, err
	}
	var outdated []string
	for _, name := range supplied(dir, lang) {
		switch {
		case all[name] != nil:
		case kind.isPlugin:
			all[name] = typeScriptTypes()
		default:
			outdated = append(outdated, name)
		}
	}
	for _, name := range dependencyFiles {
		isOfLanguage := !kind.isPlugin && (name == "package.json") == (lang == "node")
		if text, err := os.ReadFile(filepath.Join(dir, name)); err == nil && isOfLanguage {
			all[name] = withCurrentClients(text)
		}
	}
	if !kind.isPlugin {
		relock(dir, lang, all)
	}
	for name, text := range all {
		to := filepath.Join(dir, filepath.FromSlash(name))
		if old, failed := os.ReadFile(to); failed != nil || !bytes.Equal(old, text) {
			err = errors.Join(err, os.MkdirAll(filepath.Dir(to), 0o755), build.Replace(to, text))
			changed = append(changed, name)
		}
	}
	isAdded, ignoreErr := addLines(filepath.Join(dir, filepath.FromSlash(packageIgnoreFile)), packageExceptions)
	if err = errors.Join(err, ignoreErr); isAdded {
		changed = append(changed, packageIgnoreFile)
	}
	for _, name := range outdated {
		if err == nil {
			err = os.Remove(filepath.Join(dir, filepath.FromSlash(name)))
		}
	}
	if err != nil {
		return nil, broker.ErrInvalid.With("the package in %s cannot be written: %v", dir, err)
	}
	return append(changed, outdated...), nil
}
