package plugintemplate

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/internal/clientpackage"
)

func TestGitTakesAllOfAProjectButItsSecrets(t *testing.T) {
	t.Parallel()
	for _, lang := range []string{"typescript", "go", "python"} { // TestProjects has node, which needs npm
		dir := t.TempDir()
		put(t, dir, ".gitignore", "*.whl\n*.js\n*.d.ts\n.env*\n")
		if _, err := (Project{Language: lang, Name: templateName}).Write(dir); err != nil {
			t.Fatal(err)
		}
		git := exec.CommandContext(t.Context(), "sh", "-c", "git init -q --template= && git ls-files --others --ignored --exclude-per-directory=.gitignore")
		git.Dir = dir
		if out, err := git.Output(); err != nil || string(out) != ".env\n" {
			t.Errorf("%s: git ignores %q, %v", lang, out, err)
		}
	}
}

func TestReadmeHasThePipelineOfItsLanguage(t *testing.T) {
	t.Parallel()
	for lang, kind := range projectKinds {
		all, err := projectFiles(lang, kind)
		readme := string(all["README.md"])
		if err != nil || !strings.Contains(readme, "\n"+kind.commands.Test+"\n") || strings.Contains(readme, "parley deploy") != kind.isPlugin {
			t.Errorf("%s: got %v:\n%s", lang, err, readme)
		}
	}
}

func TestAnotherBuildOfAWheelGetsIntoTheLockFile(t *testing.T) {
	t.Parallel()
	dir, wheel := t.TempDir(), filepath.Join(packageFolder, clientpackage.WheelName)
	if err := os.Mkdir(filepath.Join(dir, packageFolder), 0o700); err != nil {
		t.Fatal(err)
	}
	put(t, dir, wheel, "old")
	put(t, dir, "uv.lock", "sha256:"+string(hexSHA256([]byte("old"))))
	_, changed, err := UpdateProject(t.Context(), dir, "")
	current, _ := os.ReadFile(filepath.Join(dir, wheel))
	lock, _ := os.ReadFile(filepath.Join(dir, "uv.lock"))
	if err != nil || len(changed) != 3 || string(lock) != "sha256:"+string(hexSHA256(current)) {
		t.Errorf("it changed %q, %v, and the lock file has %s", changed, err, lock)
	}
}

func TestAProjectsConfigFileHasANameOfItsOwn(t *testing.T) {
	for lang, kind := range projectKinds {
		own, _, err := Project{Language: lang, Name: "billing"}.files(kind)
		other, _, _ := Project{Language: lang, Name: "billing"}.files(kind)
		if text := string(own["parley.yaml"]); err != nil || !strings.Contains(text, "\nname: billing-") || text == string(other["parley.yaml"]) {
			t.Errorf("%s: got %v and\n%s", lang, err, text)
		}
	}
}
