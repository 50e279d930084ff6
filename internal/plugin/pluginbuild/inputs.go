package pluginbuild

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"parley/internal/config"
)

// inputLister returns what the build of dir has read, given its temporary folder. It lists what it can after a failed build too.
type inputLister func(ctx context.Context, dir, temp string) []string

func lines(text []byte) []string {
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' })
}

// goInputsFormat leaves out the standard library and the module cache, which never change.
const goInputsFormat = `{{if and .Module (or .Module.Main (and .Module.Replace (not .Module.Replace.Version)))}}
{{.Dir}}
{{.Module.GoMod}}
{{.Module.Dir}}/go.sum
{{range .GoFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .InvalidGoFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .IgnoredGoFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .EmbedFiles}}{{$.Dir}}/{{.}}
{{$.Dir}}/{{.}}/..
{{end}}{{if .DepsErrors}}{{range .Imports}}{{$.Module.Dir}}	{{$.Module.Path}}/	{{.}}
{{end}}{{end}}{{end}}`

func goInputs(ctx context.Context, dir, _ string) (inputs []string) {
	cmd := exec.CommandContext(ctx, "go", "list", "-e", "-deps", "-buildvcs=false", "-f", goInputsFormat, ".")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOWORK=off", "CGO_ENABLED=0", "GOFLAGS=", "GOPROXY=off")
	listed, _ := cmd.Output() // outside a module, a plugin can import only from its own folder
	for _, line := range lines(listed) {
		fields := strings.Split(line, "\t")
		if len(fields) != 3 {
			inputs = append(inputs, line)
			continue
		}
		moduleDir, modulePath, imported := fields[0], fields[1], fields[2]
		if below, isOwn := strings.CutPrefix(imported, modulePath); isOwn { // the package may not exist yet
			inputs = append(inputs, filepath.Join(moduleDir, below))
		}
	}
	return inputs
}

// inputsFile is where a compiler lists its inputs, in its temporary folder.
const inputsFile = "plugin.wasm.inputs"

func listedInputs(_ context.Context, _, temp string) []string {
	listed, _ := os.ReadFile(filepath.Join(temp, inputsFile)) // missing if the compiler did not run
	return lines(listed)
}

var (
	cInputs              = importedBy(`(?m)^\s*#\s*include\s*"([^"]+)"`, []string{"*.c"}, "")
	assemblyScriptInputs = importedBy(`\b(?:from|import)\s*["'](\.[^"']*)["']`, []string{"*.ts", "assembly/*.ts"}, ".ts", "/index.ts")
)

// importedBy follows relative imports from the files that match entries. An import names its file without one of the suffixes.
func importedBy(importPattern string, entries []string, suffixes ...string) inputLister {
	return func(_ context.Context, dir, _ string) (inputs []string) {
		imports := regexp.MustCompile(importPattern)
		for _, entry := range entries {
			inputs = append(inputs, glob(dir, entry)...)
		}
		for i := 0; i < len(inputs); i++ {
			text, _ := config.ReadFile(inputs[i], config.MaxModuleBytes) // a missing file is watched until it appears
			for _, match := range imports.FindAllSubmatch(text, -1) {
				for _, suffix := range suffixes {
					if file := filepath.Join(filepath.Dir(inputs[i]), string(match[1])+suffix); !slices.Contains(inputs, file) {
						inputs = append(inputs, file)
					}
				}
			}
		}
		return inputs
	}
}

// listInputs returns sorted, absolute paths.
func (l language) listInputs(ctx context.Context, dir, temp string) []string {
	if l.inputs == nil {
		return nil
	}
	inputs := l.inputs(ctx, dir, temp)
	for i, input := range inputs {
		if inputs[i] = filepath.Clean(input); !filepath.IsAbs(input) {
			inputs[i] = filepath.Join(dir, input)
		}
	}
	slices.Sort(inputs)
	return slices.Compact(inputs)
}
