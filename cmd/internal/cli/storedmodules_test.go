package cli

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// noiseModule has a custom section of 256 KiB that does not compress, so its payload has several chunks.
func noiseModule() []byte {
	noise := make([]byte, 256<<10-1)
	_, _ = rand.Read(noise)
	return append(append(handlerModule(1, "parley_handle"), 0, 0x80, 0x80, 0x10, 0), noise...)
}

func TestEveryCheckFindsALostModule(t *testing.T) {
	t.Parallel()
	d := &deployment{cli: newCLI(t), dir: t.TempDir()}
	file := writeFile(t, "f.yaml", `{name: f, queues: [{name: q}], plugin_templates: [{name: "t-*"}]}`)
	d.must("apply", "-f", file)
	rdb := redistest.Shared(t).Client(t)
	deploy := func(code []byte) {
		t.Helper()
		if r := d.run("plugin", "deploy", "t-a", "--file", d.module("m", code)); r.code != 0 {
			t.Fatalf("got %+v", r)
		}
	}
	payloads := func() []string { return rdb.Keys(t.Context(), "{"+d.ns+"/=*:payload").Val() }
	export := filepath.Join(d.dir, "export")
	wantLost := func(code []byte) {
		t.Helper()
		for _, args := range []string{"audit", "audit t-a", "doctor", "apply --dry-run --check-plugins -f " + file, "namespace export " + export} {
			_ = os.Remove(export)
			r := d.run(strings.Fields(args)...)
			isNamed := code != nil && strings.Contains(r.out+r.err, model.ShortDigest(sha256Of(code)))
			if _, err := os.Stat(export); (r.code != 0) != (code != nil) || code != nil && (!isNamed || err == nil) {
				t.Errorf("%s, with a lost module %v: got %+v", args, code != nil, r)
			}
		}
		d.must("audit", "q")
	}
	first := noiseModule()
	deploy(first)
	base := payloads()[0]
	wantLost(nil)

	rdb.HDel(t.Context(), base, "2") // its node went back to the middle of the upload
	wantLost(first)
	if r := d.run("audit", "--repair"); r.code != 1 {
		t.Errorf("a repair of the running version: got %+v", r)
	}
	deploy(first)
	wantLost(nil)

	base, delta := payloads()[0], variant(first, "2")
	deploy(delta)
	rdb.Del(t.Context(), base)
	wantLost(delta)

	deploy(noiseModule())
	wantLost(delta) // a rollback would fail
	wantContains(t, d.must("audit", "--repair").out, `"repaired":2`)
	wantLost(nil)
}

func TestCheckPluginsVerifiesTheSignaturesOfTemplates(t *testing.T) {
	t.Parallel()
	h, _ := newTemplateHost(t)
	keyPair(t, h.dir, "anna")
	keyPair(t, h.dir, "ben")
	deploy := func(plugin, signer string) {
		module := h.module(plugin+signer, variant(moody(t), plugin+signer))
		if signer != "" {
			h.must("plugin", "sign", module, "--key", filepath.Join(h.dir, signer+".key"))
		}
		h.shows("plugin deploy " + plugin + " --file " + module)
	}
	deploy("t-a", "anna")
	deploy("t-b", "ben")
	deploy("t-c", "")
	const yaml = `{name: f, host: {require_signature: on, trusted_keys: [%s/anna.pub]}, plugin_templates: [{name: "t-*"}]}`
	check := []string{"apply", "--dry-run", "--check-plugins", "-f", writeFile(t, "f.yaml", fmt.Sprintf(yaml, h.dir))}
	checkRefusal(t, h.run(check...), 2, check, "2 versions", "(t-b ", ", t-c ")
	checkRefusal(t, h.remotely(check...), 2, check, "2 versions", "(t-b ", ", t-c ")
	deploy("t-b", "anna")
	deploy("t-c", "anna")
	if direct, remote := h.run(check...), h.remotely(check...); direct.code != 0 || remote.code != 0 {
		t.Errorf("got %+v and %+v", direct, remote)
	}
}
