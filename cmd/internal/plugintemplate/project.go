package plugintemplate

import (
	"bytes"
	"context"
	"crypto/rand"
	"embed"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"parley/broker"
)

//go:embed project
var projects embed.FS

// projectKind is what a project in one language has besides the files of its template.
type projectKind struct {
	isPlugin bool
	ignored  []string // lines of .gitignore
	commands readmeCommands
}

// readmeCommands fill in the README.
type readmeCommands struct {
	Install, CleanInstall, Test string
	Worker                      string // "" for a plugin
}

const pipInstall = "python3 -m venv .venv && .venv/bin/pip install -r requirements.txt"

var projectKinds = map[string]projectKind{
	"typescript": {true, []string{"*.wasm", "/dist", "/node_modules"}, readmeCommands{"npm install", "npm ci", "npm run check && npm test", ""}},
	"go":         {true, []string{"*.wasm", "/dist"}, readmeCommands{Test: "go test ./..."}},
	"node":       {false, []string{"/node_modules"}, readmeCommands{"npm install", "npm ci", "npm test", "node worker.mjs"}},
	"python":     {false, []string{"/.venv", "__pycache__/"}, readmeCommands{pipInstall, pipInstall, ".venv/bin/python -m pytest", ".venv/bin/python worker.py"}},
}

func kindOf(lang string) (projectKind, error) {
	kind, isKnown := projectKinds[lang]
	if !isKnown {
		return kind, broker.ErrInvalid.With("there is no project for the language %q: use typescript, go, node or python, or parley plugin new", lang)
	}
	return kind, nil
}

// templateName is the name of the project and its queue in the templates.
const templateName = "shop"

// Project describes a new project.
type Project struct {
	Language string
	Name     string // of its queue and its package; see ProjectName
	Example  string // "shop" for the guide's finished shop, which keeps its own name; "" for a small start
}

// ProjectName derives a name from a folder's. It is "shop" if that cannot name a queue and a package.
func ProjectName(dir string) string {
	absolute, err := filepath.Abs(dir)
	derived := strings.Trim(regexp.MustCompile(`[\s._-]+`).ReplaceAllString(strings.ToLower(filepath.Base(absolute)), "-"), "-")
	isReserved := device.MatchString(derived) || slices.Contains([]string{"parley", "parley-client", "null"}, derived)
	if err != nil || !name.MatchString(derived) || len(derived) > maxName || isReserved {
		return templateName
	}
	return derived
}

func (p Project) files(kind projectKind) (own map[string][]byte, variables []string, err error) {
	switch {
	case p.Example == exampleShop:
		own, err = exampleFiles(p.Language, kind)
		delete(own, ".env.example")
		return own, exampleVariables(), err
	case p.Example != "":
		return nil, nil, broker.ErrInvalid.With("there is no example %q: use %s", p.Example, exampleShop)
	}
	own, err = projectFiles(p.Language, kind)
	word := regexp.MustCompile(`\b` + templateName + `\b`)
	for file, text := range own {
		own[file] = word.ReplaceAllLiteral(text, []byte(p.Name))
	}
	if config, exists := own["parley.yaml"]; exists { // two teams' folders can have one name, and a prune must tell their files apart
		own["parley.yaml"] = bytes.Replace(config, []byte("\nname: "+p.Name), []byte("\nname: "+p.Name+"-"+strings.ToLower(rand.Text()[:6])), 1)
	}
	if variables = []string{"SHIPPING_KEY=change-me"}; !kind.isPlugin {
		variables = append(variables, "SHIPPING_URL=https://api.example.com")
	}
	return own, variables, err
}

// Write writes a project in typescript, go, node or python into dir, which may have other files. It overwrites none, but adds lines
// to .gitignore, .env and .env.example. It returns the paths of the new files as New does. Errors are broker.ErrInvalid.
func (p Project) Write(dir string) ([]string, error) {
	lang := p.Language
	kind, err := kindOf(lang)
	if err != nil {
		return nil, err
	}
	own, variables, err := p.files(kind)
	if err != nil {
		return nil, err
	}
	for _, anyWillDo := range []string{"package.json", "tsconfig.json", "requirements.txt", "README.md"} {
		if exists(dir, anyWillDo) {
			delete(own, anyWillDo)
		}
	}
	addWorkspace(dir, own)
	if err := checkUnused(dir, own); err != nil { // before the slow build of a client
		return nil, err
	}
	all, err := suppliedFiles(context.Background(), lang)
	if err != nil {
		return nil, err
	}
	maps.Copy(all, own)
	if err := addFiles(dir, all); err != nil {
		return nil, err
	}
	additions := map[string][]string{".gitignore": append(kind.ignored, ".env", "!.env.example"), ".env": variables, ".env.example": variables}
	if lang != "go" {
		additions[packageIgnoreFile] = packageExceptions
	}
	for name, lines := range additions {
		if !exists(dir, name) {
			own[name] = nil
		}
		if _, err := addLines(filepath.Join(dir, name), lines); err != nil {
			return nil, broker.ErrInvalid.With("the project is written, but %s lacks the lines %q: %v", name, lines, err)
		}
	}
	delete(own, packageIgnoreFile) // like the rest of its folder
	return slices.Sorted(maps.Keys(own)), nil
}

func projectFiles(lang string, kind projectKind) (map[string][]byte, error) {
	base := "project/worker"
	if kind.isPlugin {
		base = "project/plugin"
	}
	own, baseErr := files(projects, base, "shop")
	code, codeErr := files(projects, "project/"+lang, "shop")
	maps.Copy(own, code)
	for _, name := range dependencyFiles {
		if text, has := own[name]; has {
			own[name] = withCurrentClients(text)
		}
	}
	var pluginErr error
	if name := map[string]string{"go": "go.mod", "typescript": "worker/tsconfig.json"}[lang]; name != "" {
		var plugin map[string][]byte
		plugin, pluginErr = files(templates, lang, "shop")
		own[name] = plugin[path.Base(name)]
	}
	readme, readmeErr := render("README.md.template", kind.commands)
	own["README.md"] = readme
	return own, errors.Join(baseErr, codeErr, pluginErr, readmeErr)
}

func render(file string, values any) ([]byte, error) {
	var text bytes.Buffer
	err := template.Must(template.ParseFS(projects, "project/"+file)).Execute(&text, values)
	return text.Bytes(), err
}

// addLines appends the lines that a file lacks. A line NAME=VALUE counts as present if the file sets that name.
func addLines(file string, lines []string) (isChanged bool, err error) {
	old, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	text := string(old)
	for _, line := range lines {
		name, _, _ := strings.Cut(line, "=")
		if regexp.MustCompile(`(?m)^(export +)?` + regexp.QuoteMeta(name) + `\s*(=|$)`).MatchString(text) {
			continue
		}
		if text != "" && !strings.HasSuffix(text, "\n") {
			text += "\n"
		}
		text += line + "\n"
	}
	if text == string(old) {
		return false, nil
	}
	mode := fs.FileMode(0o644)
	if filepath.Base(file) == ".env" {
		mode = 0o600
	}
	return true, os.WriteFile(file, []byte(text), mode)
}

func exists(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}

func checkUnused(dir string, all map[string][]byte) error {
	if taken := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return !exists(dir, name) }); len(taken) > 0 {
		shown := strings.Join(taken[:min(len(taken), 2)], " and ")
		return broker.ErrInvalid.With("the folder already has %s, so nothing was written: name a new folder, as in parley init shop", shown)
	}
	return nil
}

// addFiles writes all files or none.
func addFiles(dir string, all map[string][]byte) error {
	if err := checkUnused(dir, all); err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(all))
	for i, name := range names {
		to := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(to), 0o755)
		if err == nil {
			err = os.WriteFile(to, all[name], 0o644)
		}
		if err != nil {
			for _, written := range names[:i+1] {
				_ = os.Remove(filepath.Join(dir, written)) // the first error is the one to report
			}
			return broker.ErrInvalid.With("the project cannot be written: %v", err)
		}
	}
	return nil
}
