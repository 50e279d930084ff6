//go:build compat

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// TestTheFixturesOfTheLastReleaseDriveTheCurrentBinary runs the tests of each project that the release's init writes, with its copy of the
// SDK or client. A script stands in for the TypeScript project's tests, which would have to install Vitest.
func TestTheFixturesOfTheLastReleaseDriveTheCurrentBinary(t *testing.T) {
	eachOf(t, since(last), func(t *testing.T, release *build) {
		testdata, err := filepath.Abs("testdata")
		check(t, err)
		source := need(t, release.source)
		for _, project := range []struct{ language, script, passed string }{
			{"go", `"$RELEASED" init --lang go; go test -vet=off -count=1 -v ./worker`, `--- PASS`},
			{"typescript", `"$RELEASED" init --lang typescript; mkdir node_modules; cp -r parley-sdk/parley node_modules
				cp "$TESTDATA/fixture.mjs" .; node fixture.mjs`, `(?m)^passed$`},
			// For these two, init would build the client's package again.
			{"node", `cp -r "$TEMPLATES"/worker/* "$TEMPLATES"/node/* .; node --test`, `pass [1-9]`},
			{"python", `cp -r "$TEMPLATES"/worker/* "$TEMPLATES"/python/* .; /opt/pyclient/bin/python -m pytest`, `[1-9]\d* passed`},
		} {
			t.Run(project.language, func(t *testing.T) {
				t.Parallel()
				cmd := exec.CommandContext(t.Context(), "timeout", "600", "sh", "-ec", project.script)
				cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "PARLEY_BINARY="+need(t, current.binary), "RELEASED="+need(t, release.binary),
					"TESTDATA="+testdata, "TEMPLATES="+source+"/cmd/runtime/plugintemplate/project", "PYTHONPATH="+source+"/clients/python/src")
				if project.language == "node" {
					check(t, os.Symlink(filepath.Join(need(t, release.nodeProject), "node_modules"), filepath.Join(cmd.Dir, "node_modules")))
				}
				if out, err := cmd.CombinedOutput(); err != nil || !regexp.MustCompile(project.passed).Match(out) {
					t.Errorf("want output that matches %s: %v: %s", project.passed, err, out)
				}
			})
		}
	})
}
