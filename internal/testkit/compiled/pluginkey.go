package compiled

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
)

// sourcesFormat makes go list print a line for each source file outside the standard library: its package, folder and name. The ignored
// files count too, because sdk/build chooses its own build tags.
const sourcesFormat = `{{define "package"}}{{.ImportPath}}|{{.Dir}}{{end}}{{if not .Standard}}
{{- with .Module}}{{if .Main}}{{.Path}}|{{.Dir}}|{{println "go.mod"}}{{end}}{{end}}
{{- range .GoFiles}}{{template "package" $}}|{{println .}}{{end}}
{{- range .IgnoredGoFiles}}{{template "package" $}}|{{println .}}{{end}}
{{- range .SFiles}}{{template "package" $}}|{{println .}}{{end}}
{{- range .EmbedFiles}}{{template "package" $}}|{{println .}}{{end}}{{end}}`

// sourceLists has the output of listSources by folder, since many tests use the same plugin.
var sourceLists sync.Map

// pluginKey hashes everything that a plugin is built from. It has no path in it, so checkouts with the same sources share the module.
func pluginKey(folder string) (key [sha256.Size]byte, err error) {
	sources, err := listSources(folder)
	if err != nil {
		return key, err
	}
	inputs := fmt.Appendln(nil, runtime.Version(), os.Getenv("GOEXPERIMENT"))
	for line := range strings.Lines(sources) {
		pkg, file, _ := strings.Cut(strings.TrimSpace(line), "|")
		dir, name, _ := strings.Cut(file, "|")
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return key, err
		}
		inputs = fmt.Appendf(inputs, "%s %s %x\n", pkg, name, sha256.Sum256(text))
	}
	return sha256.Sum256(inputs), nil
}

// listSources includes the builder, and the package that it adds to a plugin that uses net/http.
func listSources(folder string) (string, error) {
	folder, err := filepath.Abs(folder)
	if err != nil {
		return "", err
	}
	if sources, ok := sourceLists.Load(folder); ok {
		return sources.(string), nil
	}
	var errs strings.Builder
	list := exec.Command("go", "list", "-e", "-deps", "-f", sourcesFormat, ".", "parley/sdk/build", "parley/sdk/http")
	list.Dir, list.Stderr = folder, &errs
	list.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOWORK=off", "GOFLAGS=-buildvcs=false")
	sources, err := list.Output()
	if err != nil {
		return "", fmt.Errorf("list the sources of %s: %w\n%s", folder, err, &errs)
	}
	sourceLists.Store(folder, string(sources))
	return string(sources), nil
}
