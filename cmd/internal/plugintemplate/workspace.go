package plugintemplate

import (
	"path/filepath"
	"regexp"
)

var goVersionLine = regexp.MustCompile(`(?m)^go .*\n`)

// addWorkspace gives a Go module a go.work of its own if a folder above has one. The go command would reject a module that this one does not list,
// and it cannot list two, since each replaces the SDK by its own copy.
func addWorkspace(dir string, own map[string][]byte) {
	module, isGo := own["go.mod"]
	folder, err := filepath.Abs(dir)
	if !isGo || err != nil || exists(dir, "go.work") {
		return
	}
	for parent := filepath.Dir(folder); parent != folder; folder, parent = parent, filepath.Dir(parent) {
		if exists(parent, "go.work") {
			own["go.work"] = []byte(string(goVersionLine.Find(module)) + "\nuse .\n")
			return
		}
	}
}
