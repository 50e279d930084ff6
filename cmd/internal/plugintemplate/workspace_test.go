package plugintemplate

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestGoProjectsWorkInsideAnotherWorkspace(t *testing.T) {
	root := t.TempDir()
	project, plugin := filepath.Join(root, "services", "jobs"), filepath.Join(root, "mailer")
	if err := os.WriteFile(filepath.Join(root, "go.work"), []byte("go 1.24\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, projectErr := Project{Language: "go", Name: templateName}.Write(project)
	_, pluginErr := New(plugin, "go", "mailer")
	if err := errors.Join(projectErr, pluginErr); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{project, plugin} {
		list := exec.CommandContext(t.Context(), "go", "list", "-deps", "./...")
		list.Dir, list.Env = dir, append(os.Environ(), "GOPROXY=off", "GOWORK=")
		if output, err := list.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", dir, err, output)
		}
	}
}
