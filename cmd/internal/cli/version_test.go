package cli

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"parley/api"
	"parley/internal/system/buildinfo"
)

func TestBuildOf(t *testing.T) {
	t.Parallel()
	info := &debug.BuildInfo{GoVersion: "go1.26", Main: debug.Module{Version: "v0.1.1-0.20261221"}, Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: "abc"}}}
	modified := &debug.BuildInfo{GoVersion: "go1.26", Settings: []debug.BuildSetting{{Key: "vcs.modified", Value: "true"}, {Key: "vcs.revision", Value: "abc"}}}
	const release = buildinfo.Release
	for want, got := range map[string]api.Build{
		release + " (commit abc-dirty, go1.26)":   buildinfo.From("", "", modified),
		"v1 (commit def, go1.26)":                 buildinfo.From("v1", "def", info),
		release + " (commit abc, go1.26)":         buildinfo.From("", "", info),
		release + " (commit unknown, unknown Go)": buildinfo.From("", "", nil),
		"v1 (commit def, unknown Go)":             buildinfo.From("v1", "def", nil),
		release + " (commit unknown, go1.26)":     buildinfo.From("", "", &debug.BuildInfo{GoVersion: "go1.26"}),
	} {
		if got.String() != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestEverythingNamesTheSameRelease(t *testing.T) {
	t.Parallel()
	const root = "../../../"
	check := func(source, text, format string) {
		t.Helper()
		if want := fmt.Sprintf(format, buildinfo.Release); !strings.Contains(text, want) {
			t.Errorf("%s lacks %q", source, want)
		}
	}
	s := offline(t)
	check("parley version", s.table("version"), "parley version %s (commit ")
	check("parley version -o json", s.table("version", "-o", "json"), `{"version":%q,"commit":`)

	dryRun := exec.Command("make", "--dry-run", "-C", root, "build", "dist")
	dryRun.Env = []string{"PATH=" + os.Getenv("PATH")} // without a VERSION of the caller
	recipes, err := dryRun.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, recipes)
	}
	check("make build", string(recipes), "main.stamped=%s ")
	check("make dist", string(recipes), "VERSION='%s'")

	for _, place := range []struct{ file, format string }{
		{"CHANGELOG.md", "\n## %s\n"},
		{"docs/upgrading.md", "This build is %s"},
		{"docs/operations/kubernetes.md", "tag: %q"},
		{"deploy/helm/example-values.yaml", "tag: %q"},
		{"deploy/helm/parley/Chart.yaml", "\nversion: %s\n"},
		{"deploy/helm/parley/Chart.yaml", "\nappVersion: %q"},
		{"docs/operations/install.md", "parley_%s_amd64.deb"},
		{"docs/operations/install.md", "parley_%s_linux_amd64.tar.gz"},
		{"clients/node/package.json", `"version": %q`},
		{"clients/node/package-lock.json", `"version": %q`},
		{"clients/node/src/identity.ts", "version = %q"},
		{"clients/python/pyproject.toml", "version = %q"},
		{"sdk/typescript/package/package.json", `"version": %q`},
		{"sdk/rust/Cargo.toml", "version = %q"},
		{"sdk/rust/Cargo.lock", "version = %q"},
	} {
		text, err := os.ReadFile(root + place.file)
		if err != nil {
			t.Fatal(err)
		}
		check(place.file, string(text), place.format)
	}
}

// TestMakeStampsTheVersion: make build sets what --version says.
//
// It is not parallel, because it changes the version that every other command reads.
func TestMakeStampsTheVersion(t *testing.T) {
	text, err := os.ReadFile("../../../Makefile")
	if err != nil {
		t.Fatal(err)
	}
	defer func(v, c string) { buildinfo.Version, buildinfo.Commit = v, c }(buildinfo.Version, buildinfo.Commit)
	stamps := map[string]*string{"main.stamped=$(VERSION)": &buildinfo.Version, "main.stampedCommit=$(COMMIT)": &buildinfo.Commit}
	if stamped := regexp.MustCompile(`go build .*\$\(STAMP\) -o bin/parley `).FindAll(text, -1); len(stamped) != 2 {
		t.Errorf("make build and make install must pass STAMP, got %q", stamped)
	}
	build := regexp.MustCompile(`STAMP += .*`).FindString(string(text))
	for _, stamp := range regexp.MustCompile(`-X ([^ ']+)`).FindAllStringSubmatch(build, -1) {
		if stamps[stamp[1]] == nil {
			t.Fatalf("make build sets %s", stamp[1])
		}
		*stamps[stamp[1]] = "from-make"
	}
	var out, errs safeBuffer
	if code := run(t.Context(), []string{"--version"}, &out, &errs, nil); code != 0 || !strings.HasPrefix(out.String(), "parley version from-make (commit from-make, go1.") {
		t.Errorf("exit %d, %s%s", code, out.String(), errs.String())
	}
}
