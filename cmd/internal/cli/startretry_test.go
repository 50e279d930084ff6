package cli

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/plugin/manifest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// withManifest embeds the text of a plugin.yaml in a module.
func withManifest(t *testing.T, code []byte, text string) []byte {
	t.Helper()
	m, err := manifest.Parse("plugin.yaml", []byte(text))
	if err == nil {
		code, err = manifest.Embed(code, m)
	}
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// TestAHostRecoversFromALateStartFailure: the plugin is reported as plugin_fault until a retry succeeds or another version is deployed.
func TestAHostRecoversFromALateStartFailure(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, remedy := range []string{"new secret", "deploy"} {
		t.Run(remedy, func(t *testing.T) {
			t.Parallel()
			d := &deployment{cli: newCLI(t), dir: t.TempDir()}
			const asks = "name: shop\ncapabilities: ['secret:KEY']"
			source := d.module("source", withManifest(t, fixture(t, "testdata/needskey.wasm"), asks))
			key := writeFile(t, "key", "no key yet")
			file := writeFile(t, "f.yaml", "host: {http: '127.0.0.1:0', cache: "+filepath.Join(d.dir, "cache")+"}\nqueues: [{name: q}]\n"+
				"plugins: [{name: shop, source: "+source+", queue: q, secrets: {KEY: 'file:"+key+"'}}]\n")
			cmd, out, errs := command(t, "serve", "-f", file, "--redis", d.redis, "--namespace", d.ns, "--log-format", "json")
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				_ = cmd.Process.Kill()
				_ = cmd.Wait()
			})
			awaitReady(t, out, errs)
			redistest.Eventually(t, "the start line", func() bool { return strings.Contains(errs.String(), `"http":`) })
			at := httpOf(t, &process{err: errs})
			d.must("send", "q", "--body", "x")
			faulty := func() bool {
				_, text := page(t, at+"/metrics")
				return metricLine(text, "parley_activation", `parley_state="plugin_fault"`) == "1"
			}
			redistest.Eventually(t, "the state plugin_fault", faulty)
			redistest.Eventually(t, "monitor to show the cause", func() bool {
				return strings.Contains(d.must("monitor", "--once", "--hosts").out, "it does not start")
			})
			awaitPage(t, at+"/readyz", 503, "plugins")
			d.wantCount("q", "ready", 1)

			if remedy == "deploy" {
				d.must("plugin", "deploy", "shop", "--file", d.module("fixed", withManifest(t, handlerModule(1, "parley_handle"), asks)))
			} else {
				if err := os.WriteFile(key, []byte("yes, a key"), 0o600); err != nil {
					t.Fatal(err)
				}
				if err := cmd.Process.Signal(syscall.SIGHUP); err != nil {
					t.Fatal(err)
				}
			}
			redistest.Eventually(t, "the message to be handled", func() bool { return d.counts("q")["total"] == 0.0 })
			awaitPage(t, at+"/readyz", 200, "ready")
			if faulty() {
				t.Error("the state is still plugin_fault")
			}
		})
	}
}

// metricLine returns the value of the first sample of a metric whose labels contain label, or "" if there is none.
func metricLine(text, metric, label string) string {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, metric+"{") && strings.Contains(line, label) {
			return strings.TrimSpace(line[strings.LastIndexByte(line, ' '):])
		}
	}
	return ""
}
