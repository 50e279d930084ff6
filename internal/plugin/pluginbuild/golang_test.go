package pluginbuild

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
	"parley/sdk/build"
)

func TestOpenTelemetryWithAnOldSDKGetsAWarning(t *testing.T) {
	tier.Slow(t)
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -mod=mod")
	ownModule, err := os.ReadFile("../../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	for _, isOld := range []bool{false, true} {
		dir, files := t.TempDir(), map[string]string{}
		for name, text := range build.Module() {
			if !isOld || !strings.HasPrefix(name, "sdk/otel/") {
				files["parley/"+name] = string(text)
			}
		}
		files["go.mod"] = regexp.MustCompile(`(?m)^module .*`).ReplaceAllString(string(ownModule), "module shop\nrequire parley v0.0.0\nreplace parley => ./parley")
		sums, _ := os.ReadFile("../../../go.sum") // without them, the build fails
		files["go.sum"], files["main.go"] = string(sums), `package main
			import ("go.opentelemetry.io/otel/trace"; "parley/sdk")
			func init() { sdk.Handle(func(u *sdk.Unit) error { trace.SpanFromContext(u.Context()).AddEvent("e"); return nil }) }
			func main() {}`
		for name, text := range files {
			if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
				t.Fatal(err)
			}
			write(t, filepath.Join(dir, name), text)
		}
		if _, report, err := CompileAndReport(t.Context(), dir); err != nil || strings.Contains(report.Warning, "parley plugin sdk") != isOld {
			t.Errorf("with an old SDK %v: got the warning %q, %v", isOld, report.Warning, err)
		}
	}
}
