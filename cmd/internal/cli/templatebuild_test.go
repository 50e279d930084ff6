//go:build unix

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/hidden/inclient"
	"parley/internal/testkit/tier"
	"parley/internal/testkit/waysout"
)

// templateWithoutHosts returns a namespace in which a deploy stores its module, and waits for no host to compile it.
func templateWithoutHosts(t *testing.T) cli {
	s := newCLI(t)
	s.must("apply", "-f", writeFile(t, "f.yaml", `{name: f, plugin_templates: [{name: "t-*"}]}`))
	return s
}

// deployToTemplate passes no flag.
func (s cli) deployToTemplate(t *testing.T, dir string) waysout.Result {
	r := s.run("plugin", "deploy", "t-a", "--dir", dir)
	if r.code == 2 {
		return waysout.Result{Said: r.err, IsRejected: true}
	}
	if r.code != 0 {
		t.Fatalf("got %+v", r)
	}
	module, err := inclient.Store((&remoteHost{deployment: &deployment{cli: s}}).openAdmin().Client()).Module(t.Context(), r.object(t)["sha256"].(string))
	if err != nil {
		t.Fatal(err)
	}
	return waysout.Result{Module: module, Said: r.err}
}

func (s cli) wantNoWayOut(t *testing.T, ways map[string]waysout.Way, variables map[string]string) {
	for name, value := range variables {
		t.Setenv(name, value)
	}
	for name, w := range ways {
		t.Run(name, func(t *testing.T) { w.Check(t, w.Create(t), s.deployToTemplate) })
	}
}

func TestADeployToATemplateChecksItsFolder(t *testing.T) {
	t.Parallel()
	templateWithoutHosts(t).wantNoWayOut(t, waysout.Unbuilt(), nil)
}

func TestADeployToATemplateConfinesGo(t *testing.T) {
	tier.Slow(t)
	s := templateWithoutHosts(t)
	variables, requests := waysout.GoEnvironment(t)
	before := requests.Load()
	s.wantNoWayOut(t, waysout.Go(), variables)
	if requests.Load() != before {
		t.Error("a build has called the module proxy")
	}
}

func TestADeployToATemplateIsUntrustedThroughAHost(t *testing.T) {
	t.Parallel()
	h, _ := newTemplateHost(t)
	upload, good := t.TempDir(), h.module("good", moody(t))
	rust := filepath.Dir(writeFile(t, "Cargo.toml", ""))
	if err := os.Symlink(good, upload+"/m.wasm"); err != nil {
		t.Fatal(err)
	}
	for _, when := range []string{"new", "deployed"} {
		h.fails(2, "plugin deploy t-a --dir "+upload, "leads outside the folder")
		h.fails(2, "plugin deploy t-a --file "+upload+"/m.wasm", "is a link")
		h.fails(2, "plugin deploy t-a --dir "+rust, "have its author upload a module", "Only if the code is your own")
		if printed := h.shows("plugin deploy t-a --file " + good); strings.Contains(printed, "unchanged") != (when == "deployed") {
			t.Errorf("%s: got %s", when, printed)
		}
	}
}
