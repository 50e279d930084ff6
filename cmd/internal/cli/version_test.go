package cli

import (
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"parley/api"
	"parley/internal/buildinfo"
)

func TestBuildOf(t *testing.T) {
	t.Parallel()
	info := &debug.BuildInfo{GoVersion: "go1.26", Main: debug.Module{Version: "v0.1.1-0.20261221"}, Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: "abc"}}}
	for want, got := range map[string]api.Build{
		"v1 (commit def, go1.26)":                buildinfo.From("v1", "def", info),
		"v0.1.1-0.20261221 (commit abc, go1.26)": buildinfo.From("", "", info),
		"(devel) (commit unknown, unknown Go)":   buildinfo.From("", "", nil),
		"v1 (commit def, unknown Go)":            buildinfo.From("v1", "def", nil),
		"(devel) (commit unknown, go1.26)":       buildinfo.From("", "", &debug.BuildInfo{GoVersion: "go1.26"}),
	} {
		if got.String() != want {
			t.Errorf("got %s, want %s", got, want)
		}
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
	build := regexp.MustCompile(`go build .* -o bin/parley`).FindString(string(text))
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
