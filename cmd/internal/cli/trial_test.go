package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// moody is a handler that traps at messages that begin with u, and commits those that begin with x.
func moody(t *testing.T) []byte { return fixture(t, "../../../host/guest/testdata/trouble.wasm") }

// total is a handler that sends an invoice for each message.
func total(t *testing.T) []byte { return fixture(t, "testdata/total.wasm") }

func fixture(t *testing.T, path string) []byte {
	t.Helper()
	code, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// trials starts a host whose plugin shop is source. Its queue q turns OFF, or makes a dead letter, at the first failure that counts.
func trials(t *testing.T, source []byte) *deployment {
	d := &deployment{cli: newCLI(t), dir: t.TempDir()}
	d.module("source", source)
	d.yaml = filepath.Join(d.dir, "f.yaml")
	text := "host: {cache: " + d.dir + "/cache}\nqueues:\n  - {name: q, max_delivery_count: 1, poison_message_handling: {status: on, rollbacks: 1, scope: queue}}\n  - {name: invoices}\n" +
		"plugins: [{name: shop, source: source.wasm, queue: q}]\n"
	if err := os.WriteFile(d.yaml, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	d.start()
	return d
}

// another starts a second host, in a process of its own.
func (d *deployment) another() {
	d.t.Helper()
	cmd, out, errs := command(d.t, "serve", "-f", d.yaml, "--redis", d.redis, "--namespace", d.ns)
	if err := cmd.Start(); err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	awaitReady(d.t, out, errs)
	redistest.Eventually(d.t, "the second host to be seen", func() bool { return len(d.must("monitor", "--once", "--hosts").lines(d.t)) == 2 })
}

// sendMany sends n messages, each second of which the handler moody fails at.
func (d *deployment) sendMany(n int) {
	d.t.Helper()
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, "{\"body\": %q}\n", "xu"[i%2:i%2+1])
	}
	path := filepath.Join(d.dir, "many.ndjson")
	if err := os.WriteFile(path, []byte(lines.String()), 0o600); err != nil {
		d.t.Fatal(err)
	}
	d.must("send", "q", "--from-ndjson", path)
}

// TestABadCanaryIsGivenUp: one that fails half of its messages on two hosts is given up by itself, once, after 200 messages with half of the work, and after 1,000
// with a tenth. All messages are handled, and none of its failures has a consequence.
func TestABadCanaryIsGivenUp(t *testing.T) {
	tier.Slow(t)
	for share, messages := range map[string]int{"50%": 200, "10%": 1000} {
		t.Run(share, func(t *testing.T) {
			d := trials(t, handlerModule(1, "parley_handle"))
			d.another()
			canary := moody(t)
			begun := d.must("plugin", "deploy", "shop", "--file", d.module("canary", canary), "--canary", share).object(t)
			if begun["status"] != "canary" || begun["sha256"] != sha256Of(canary) {
				t.Fatalf("deploy: %v", begun)
			}
			d.sendMany(messages)
			redistest.Eventually(t, "the canary to be given up", func() bool { return d.must("plugin", "trial", "shop").object(t)["status"] == "given_up" })
			redistest.Eventually(t, "all messages to be handled", func() bool { return d.counts("q")["total"] == 0.0 })
			up := d.must("events", "--type", "canary_given_up").lines(t)
			q := d.must("queue", "show", "q").object(t)
			if len(up) != 1 || up[0]["kept"] != sha256Of(handlerModule(1, "parley_handle")) || q["status"] != "active" || d.counts("q")["dead_letter"] != 0.0 {
				t.Errorf("%d events %v, queue %v", len(up), up, q)
			}
			if list := d.text("plugin", "list"); !strings.Contains(list, "aborted") {
				t.Errorf("plugin list says\n%s", list)
			}
			redistest.Eventually(t, "the hosts to run one version", func() bool {
				m := d.must("monitor", "--once", "--hosts").lines(t)
				return m[0]["trial_sha256"] == "" && m[1]["trial_sha256"] == ""
			})
		})
	}
}

func TestACanaryIsPromoted(t *testing.T) {
	t.Parallel()
	d := trials(t, handlerModule(1, "parley_handle"))
	d.refused(4, []string{"plugin", "promote", "shop"}, "never deployed")
	canary := variant(handlerModule(1, "parley_handle"), "2")
	file := d.module("canary", canary)
	d.refused(2, []string{"plugin", "deploy", "shop", "--file", file, "--canary", "100%"}, "1% to 99%")
	d.refused(2, []string{"plugin", "deploy", "shop", "--file", file, "--canary", "10%", "--shadow"}, "mutually exclusive")
	d.must("plugin", "deploy", "shop", "--file", file, "--canary", "50%")
	d.sendMany(100)
	redistest.Eventually(t, "both versions to be counted", func() bool {
		j := d.must("plugin", "trial", "shop").object(t)
		return j["canary_units"] == 50.0 && j["kept_units"] == 50.0 && j["canary_failed"] == 0.0
	})
	if m := d.must("monitor", "--once", "--hosts").lines(t)[0]; m["trial_sha256"] != sha256Of(canary) {
		t.Errorf("the monitor says %v", m)
	}
	d.must("plugin", "promote", "shop")
	d.wantRuns(canary)
	d.refused(3, []string{"plugin", "promote", "shop"}, "no canary")
	d.must("plugin", "rollback", "shop")
	d.wantRuns(handlerModule(1, "parley_handle"))
}

func TestAStagedVersionIsStartedAndGetsNoWork(t *testing.T) {
	t.Parallel()
	source := handlerModule(1, "parley_handle")
	d := trials(t, source)
	d.refused(1, []string{"plugin", "deploy", "shop", "--file", d.module("trap", startTrap()), "--canary", "0%"}, "cannot try version")
	staged := variant(source, "2")
	stage := []string{"plugin", "deploy", "shop", "--file", d.module("staged", staged), "--canary", "0%"}
	d.refused(2, append(stage, "--shadow"), "mutually exclusive")
	d.refused(2, append(stage, "--promote"), "a share of the work")
	if j := d.must(append(stage, "--trial-timeout", "1h")...).object(t); j["status"] != "canary" || j["share"] != 0.0 || j["deadline"] == nil {
		t.Fatalf("deploy: %v", j)
	}
	d.sendMany(100)
	redistest.Eventually(t, "the stable version to handle every message", func() bool {
		j := d.must("plugin", "trial", "shop").object(t)
		return j["canary_units"] == 0.0 && j["kept_units"] == 100.0 && j["compared"] == 0.0
	})
	d.must("plugin", "deploy", "shop", "--file", d.module("staged", staged), "--canary", "10%")
	for kind, want := range map[string]int{"plugin_staged": 2, "plugin_tried": 1} {
		if events := d.must("events", "--type", kind).lines(t); len(events) != want {
			t.Errorf("%s: got %v, want %d", kind, events, want)
		}
	}
	d.must("plugin", "promote", "shop")
	d.wantRuns(staged)
}

// TestAShadowTellsTheField: a version that writes another total into its invoices is found out by that, and sends none.
func TestAShadowTellsTheField(t *testing.T) {
	t.Parallel()
	d := trials(t, total(t))
	d.must("plugin", "deploy", "shop", "--file", d.module("shadow", bytes.Replace(total(t), []byte("12"), []byte("13"), 1)), "--shadow")
	d.sendMany(10)
	var j map[string]any
	redistest.Eventually(t, "the attempts to be repeated", func() bool {
		j = d.must("plugin", "trial", "shop").object(t)
		return j["compared"].(float64)+j["left_out"].(float64) == 10
	})
	fields := j["different_fields"].([]any)
	if len(fields) != 1 || j["different"] != j["compared"] || fields[0].(map[string]any)["field"] != "effects[0].body.total" {
		t.Errorf("the trial says %v", j)
	}
	redistest.Eventually(t, "ten invoices", func() bool { return d.counts("invoices")["ready"] == 10.0 })
	for _, m := range d.must("peek", "invoices").lines(t) {
		if !strings.Contains(m["body"].(string), `"total":12`) {
			t.Errorf("the shadow has sent %v", m["body"])
		}
	}
	d.must("plugin", "rollback", "shop") // ends the trial
	d.refused(3, []string{"plugin", "trial", "shop"}, "no canary")
}

// TestAHostStartsWithItsCanary: of what waited for the host, nothing goes past the trial.
func TestAHostStartsWithItsCanary(t *testing.T) {
	t.Parallel()
	source := handlerModule(1, "parley_handle")
	d := trials(t, source)
	slow := append(variant(source, "2"), 0, 0x80, 0x80, 0x80, 2) // a custom section of 4 MiB takes longer to load than a reader to start
	d.must("plugin", "deploy", "shop", "--file", d.module("canary", append(slow, make([]byte, 4<<20)...)), "--canary", "50%")
	d.host.end()
	d.sendMany(20)
	d.start()
	redistest.Eventually(t, "all messages to be counted in the trial", func() bool {
		j := d.must("plugin", "trial", "shop").object(t)
		return j["canary_units"].(float64)+j["kept_units"].(float64) == 20
	})
}
