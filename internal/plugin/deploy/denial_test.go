package deploy

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/plugin/manifest"
)

func grantingFile(t *testing.T) (*config.File, string) {
	path := filepath.Join(t.TempDir(), "parley.yaml")
	const text = "queues: [{name: q}]\nplugins:\n  - {name: p, queue: q, source: p, capabilities: [queue_peek], secrets: {KEY: file:key}}\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := config.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	return f, path
}

func TestADenialNamesTheLineToAdd(t *testing.T) {
	f, path := grantingFile(t)
	give, listing := "give plugin p at "+path+":3 the line ", &manifest.Manifest{Capabilities: []string{"http"}}
	for _, c := range []struct {
		manifest *manifest.Manifest
		denied   guest.Capability
		want     string
	}{
		{nil, "secret:OTHER", give + "`secrets: {KEY: file:key, OTHER: env:OTHER}`"},
		{listing, "secret:KEY", `add "secret:KEY" to capabilities in its plugin.yaml`},
		{listing, "http:https://a.test", `add "http:https://a.test" to the capabilities of plugin p at ` + path + ":3"},
		{listing, "clock", `add "clock" to capabilities in its plugin.yaml, and add "clock" to the capabilities of plugin p at ` + path + ":3"},
	} {
		if got := denialRemedy(f, 0, c.manifest)(c.denied); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
	f.Plugins[0].Capabilities = nil
	if got := denialRemedy(f, 0, nil)("clock"); got != give+"`capabilities: [\"clock\"]`" {
		t.Errorf("without a list: %s", got)
	}
}

func TestOnlyAListOfCapabilitiesWithholdsASecret(t *testing.T) {
	f, _ := grantingFile(t)
	for _, m := range []*manifest.Manifest{nil, {}, {Capabilities: []string{}}} {
		p, err := Grant(f, 0, m, func(string, ...any) {})
		o := GuestOptions(&p)
		if err != nil || slices.Contains(o.Capabilities, "secret:KEY") == m.Lists() || o.Confined != m.Lists() {
			t.Errorf("%+v: got %v, %v", m, o.Capabilities, err)
		}
	}
}
