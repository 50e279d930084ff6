//go:build clients

package clients

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/testkit/compiled"
)

// project has the shell commands of a project that init writes.
type project struct {
	lang, install, test, year string
	worker                    string // "": dev runs the code
}

var projects = []project{
	{"typescript", "npm install --no-audit --prefer-offline", "npm test && npm run check", "npx vitest run year", ""},
	{"go", "", "go vet ./... && go test ./...", "go test -count=1 -run Year ./worker", ""},
	{"node", "npm install --no-audit --offline", "npm test", "node --test test/year.test.mjs", "node worker.mjs"},
	{
		"python", "python3 -m venv --system-site-packages --without-pip .venv && .venv/bin/python -m pip install --no-index -r requirements.txt",
		".venv/bin/python -m pytest && ruff check --line-length 140 && mypy --strict --python-executable .venv/bin/python *.py",
		".venv/bin/python -m pytest test_year.py", ".venv/bin/python worker.py",
	},
}

// create runs init in an empty folder, and adds the tests of testdata/projects.
func (p project) create(t testing.TB) (shell func(script string, env ...string)) {
	_, shell = p.createWith(t, "testdata/projects/")
	return shell
}

func (p project) createWith(t testing.TB, files string) (folder string, shell func(script string, env ...string)) {
	binary, err := compiled.Parley(t.Context())
	must(t, err)
	folder = t.TempDir()
	path := "PATH=" + filepath.Dir(binary) + ":" + pythonTools + ":" + os.Getenv("PATH")
	shell = func(script string, env ...string) {
		t.Helper()
		run(t, folder, append([]string{path, "DAYS=3"}, env...), "sh", "-ec", script)
	}
	shell("parley init --lang " + p.lang + "\n" + p.install)
	more := os.DirFS(files + p.lang)
	must(t, fs.WalkDir(more, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(more, name)
		must(t, err)
		return os.WriteFile(filepath.Join(folder, strings.TrimSuffix(name, ".txt")), text, 0o600)
	}))
	return folder, shell
}

func TestProjects(t *testing.T) {
	t.Parallel()
	shipping := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "parcel for ", r.Header.Get("Authorization"))
	}))
	t.Cleanup(shipping.Close)
	for _, p := range projects {
		t.Run(p.lang, func(t *testing.T) {
			t.Parallel()
			shell := p.create(t)
			shell(p.test)
			shell(`git init -q; git check-ignore .env; echo '*.tgz' >> .git/info/exclude; test -z "$(git ls-files -oi --exclude-standard parley-sdk)"`)
			dev, worker := `parley dev --mock "https://api.example.com=$MOCK"`, ""
			if p.worker != "" {
				dev, worker = "parley dev", p.worker+" > worker.log 2>&1 & started=\"$! $started\""
			}
			shell(`
				sed -i "s/change-me/from-dotenv/; s|https://api.example.com|$MOCK|" .env
				`+dev+` > dev.log 2> dev.err & started=$!
				trap 'kill $started; wait; cat dev.log dev.err' EXIT
				until grep -q 'Web console' dev.log; do kill -0 $started; sleep 0.1; done
				eval "$(grep export dev.log)"
				`+worker+`
				parley job start shop --redis "${PARLEY_REDIS:?}" --type ship --body '{"email": "a", "cents": 1}' --wait 5m | grep 'parcel for Bearer from-dotenv'
				grep -- '--api.*host.api.listen' dev.log
				curl="$(grep '^  curl' dev.log) -sS --fail-with-body"
				if test -d worker; then
					eval "$curl -H 'Parley-Message-Id: pasted'"
					parley job wait shop pasted | grep 'charged .25.00'
				else
					eval "$curl" | grep '"completed"'
				fi
				test ! -s dev.err`, "MOCK="+shipping.URL)
		})
	}
}

func TestNpmInstallsTheClientOfAnotherBuild(t *testing.T) {
	t.Parallel()
	project{lang: "node"}.create(t)(`
		tarball=$(echo parley-sdk/*.tgz)
		tar xzf $tarball; touch package/old; tar czf $tarball package
		npm install --no-audit --offline; test -e node_modules/parley-client/old
		parley sdk
		npm ci --no-audit --offline; test ! -e node_modules/parley-client/old`)
}

// BenchmarkYearOfSleeps measures a whole test command. Its first run, which builds the plugin, is left out.
func BenchmarkYearOfSleeps(b *testing.B) {
	const target = 10 * time.Second
	for _, p := range projects {
		b.Run(p.lang, func(b *testing.B) {
			shell := p.create(b)
			shell(p.year)
			for b.Loop() {
				shell(p.year, "DAYS=365")
			}
			if each := b.Elapsed() / time.Duration(b.N); each > target {
				b.Errorf("the test takes %v, want at most %v", each, target)
			}
		})
	}
}
