//go:build unix

package plugincmd

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Each script changes a repository that has committed p/m.wasm. $RUN is a command that leaves a file.
func TestLabellingAVersionRunsNoCommandOfTheRepository(t *testing.T) {
	t.Parallel()
	const (
		filter    = `echo '* filter=f' > .git/info/attributes; echo '* filter=f' > .gitattributes; touch -t 200101010000 p/m.wasm; `
		submodule = `git clone -q . sub; git add sub; git commit -qm sub; `
	)
	for name, c := range map[string]struct{ script, suffix string }{
		"fsmonitor":              {`git config core.fsmonitor "$RUN"`, ""},
		"an included config":     {`git config -f .git/more core.fsmonitor "$RUN"; git config include.path more`, ""},
		"a clean filter":         {filter + `git config filter.f.clean "$RUN"`, ""},
		"a filter process":       {filter + `git config filter.f.process "$RUN"`, ""},
		"a submodule's filter":   {submodule + `cd sub; ` + filter + `git config filter.f.clean "$RUN"`, ""},
		"a submodule's edit":     {submodule + `echo > sub/p/m.wasm`, "-dirty"},
		"an edit":                {`echo > p/m.wasm; git config core.fsmonitor "$RUN"`, "-dirty"},
		"a new file":             {`touch p/new`, "-dirty"},
		"an excluded file":       {`touch p/new; echo new > .git/info/exclude`, ""},
		"modes that are ignored": {`git config core.filemode false; chmod +x p/m.wasm`, ""},
		"local attributes":       {`echo '* text eol=crlf' > .git/info/attributes; printf '1\r\n' > p/m.wasm; git add p; touch -t 200101010000 p/m.wasm`, ""},
		"a split index":          {`git update-index --split-index`, ""},
		"a linked worktree":      {`mv .git ../main; git -C ../main config core.bare true; rm -r p; git -C ../main worktree add -q --detach "$PWD"`, ""},
		"a shallow clone":        {`git commit -q --allow-empty -m 2; git clone -q --depth 1 "file://$PWD" ../c; rm -rf .git; mv ../c/.git .`, ""},
		"SHA-256":                {`rm -rf .git; git init -q --object-format=sha256; git add p; git commit -qm 1`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			cmd := exec.Command("sh", "-ec", `mkdir -p r/p; cd r; echo 1 > p/m.wasm; git init -q; git add p; git commit -qm 1
				(`+c.script+`); git rev-parse HEAD`)
			cmd.Dir, cmd.Env = root, []string{
				"PATH=" + os.Getenv("PATH"), "RUN=touch '" + root + "/ran'; false",
				"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@example.com", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@example.com",
			}
			head, err := cmd.Output()
			if err != nil {
				t.Fatal(err)
			}
			got, err := gitCommitOf(t.Context(), filepath.Join(root, "r", "p"))
			if want := strings.TrimSpace(string(head)) + c.suffix; got != want || err != nil {
				t.Errorf("got %q and %v, want %q", got, err, want)
			}
			if _, err := os.Stat(filepath.Join(root, "ran")); err == nil {
				t.Error("the repository's command has run")
			}
		})
	}
}
