package pages

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

var update = flag.Bool("update", false, "write what the commands print into the pages, where it differs")

// looks are commands that change nothing, so that a reader would repeat them until he sees what he waits for.
var looks = regexp.MustCompile(`^(cat|tail|grep|curl|show$|parley (audit|doctor|events|peek|monitor|trace|plugin trial|(queue|message|job|deadletter|dialog|schedule|service|type|contract|plugin) (list|show|history)))\b`)

// targetLine is compared only where a page shows it.
var targetLine = regexp.MustCompile(`(?m)^Target: .*\n`)

// A reader's Redis is the default one.
var (
	port   = regexp.MustCompile(`\b127\.0\.0\.1:\d+`)
	asRead = strings.NewReplacer("(from PARLEY_REDIS)", "(the default)")
)

// How long a look is repeated until it shows what the page does, and when the page is to show what there is.
const (
	settles    = time.Minute
	settlesNew = 20 * time.Second
)

// TestPages runs every command of the documentation.
func TestPages(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	tree, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	env := []string{"PATH=" + build(t, tree) + ":" + os.Getenv("PATH"), "PARLEY_TREE=" + tree, "TZ=UTC", "PARLEY_REMOTE=", "PARLEY_ENV="}
	t.Run("docs/guide", func(t *testing.T) {
		t.Parallel()
		followGuide(t, tree, env)
	})
	for _, path := range documents(t, tree) {
		p, err := readPage(path)
		if err != nil {
			t.Error(err)
			continue
		}
		if name, _ := filepath.Rel(tree, path); len(p.steps) > 0 && !inGuide(path) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				servers := []string{"PARLEY_REDIS=" + redistest.Borrow(t).URL()}
				if strings.Contains(read(t, path), "$SHOP_DB") {
					servers = append(servers, "SHOP_DB="+pgtest.Start(t).URL("postgres", "postgres"))
				}
				if strings.Contains(read(t, path), "parley sdk --lang python") { // the Python of .ci/tools has the client's dependencies
					servers = append(servers, "PIP_NO_INDEX=1", "PATH="+build(t, tree)+":/opt/pyclient/bin:"+os.Getenv("PATH"))
				}
				follow(t, p, startShell(t, folder(t, tree, name), patience, slices.Concat(env, servers)...))
			})
		}
	}
}

// build returns the folder of the command.
func build(t *testing.T, tree string) string {
	t.Helper()
	// What a test has looked at, go test looks at before it takes a result from its cache.
	_ = filepath.WalkDir(tree, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && (d.Name() == ".git" || d.Name() == "bin") {
			return filepath.SkipDir
		}
		return nil // it may have been somebody's temporary file
	})
	binary, err := compiled.Parley(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Dir(binary)
}

func documents(t *testing.T, tree string) []string {
	t.Helper()
	var all []string
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "plugins/examples/*/README.md", "sdk/c/README.md"} {
		found, err := filepath.Glob(filepath.Join(tree, pattern))
		if err != nil || len(found) == 0 {
			t.Fatalf("no pages %s: %v", pattern, err)
		}
		all = append(all, found...)
	}
	return all
}

// folder is where a page's reader stands: a tutorial begins in an empty folder, any other page in a clone.
func folder(t *testing.T, tree, name string) string {
	t.Helper()
	dir := t.TempDir()
	if strings.HasPrefix(name, "docs/tutorials/") {
		return dir
	}
	entries, err := filepath.Glob(filepath.Join(tree, "[a-z]*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if err := os.Symlink(entry, filepath.Join(dir, filepath.Base(entry))); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func follow(t *testing.T, p *page, s *shell) {
	real := map[int]string{}
	for i, step := range p.steps {
		if step.edit != nil {
			if err := step.edit.apply(s.dir(t)); err != nil {
				t.Fatalf("%s:%d: %v", p.path, step.line, err)
			}
			continue
		}
		printed, failed, ok := s.follow(t, p, step)
		switch {
		case failed != "" && strings.TrimSpace(printed) == "", failed != "" && !step.shows:
			t.Fatalf("%s:%d: it fails:\n%s\n%s", p.path, step.line, failed, printed)
		case !ok && *update:
			real[i] = asRead.Replace(port.ReplaceAllString(printed, "127.0.0.1:6379"))
		case !ok:
			t.Fatalf("%s:%d: $ %s\nthe page shows\n%s\nit printed\n%s", p.path, step.line, step.command, p.shown(step), printed)
		}
	}
	if len(real) > 0 {
		if err := p.replace(real); err != nil {
			t.Fatal(err)
		}
	}
}

// follow runs a step until it prints what the page shows, if it can be repeated.
func (s *shell) follow(t *testing.T, p *page, step step) (printed, failed string, ok bool) {
	t.Helper()
	file, failed := s.run(t, step.command)
	background := strings.HasSuffix(step.command, "&")
	late := time.Now().Add(settles)
	if *update && !background {
		late = time.Now().Add(settlesNew)
	}
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, time.Second) { // a look is a process: many take the time of the other tests
		if printed = read(t, file); !step.shows || !targetLine.MatchString(p.shown(step)+"\n") {
			printed = targetLine.ReplaceAllString(printed, "")
		}
		ok = !step.shows || matches(p.shown(step), printed)
		if again := background || looks.MatchString(step.command); ok || !again || time.Now().After(late) {
			return printed, failed, ok
		}
		<-time.After(pause)
		if !background {
			file, failed = s.run(t, step.command)
		}
	}
}
