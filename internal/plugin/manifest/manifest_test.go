package manifest

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/internal/config"
)

// whole states every key.
const whole = `
name: inventory
abi: 1
queues: [inventory, "other/*"]
types: [//shop/StockRequest]
capabilities: [queue_peek, state, clock, random, queue:copies, topic:github, service://shop/Billing, secret:API_KEY]
limits: {memory: 32MiB, time: 5s, fuel: 1000000, output: 4KiB, reply: 1KiB, effects: 10, effect_bytes: 1MiB, host_calls: 500}
config:
  currency: {type: string, description: "of \u2028 <prices> & sums", enum: [SEK, EUR], default: SEK}
  retries: {type: integer, minimum: 0, maximum: 9, default: 3}
  share: {type: number, default: 0.5}
  strict: {type: boolean, default: true}
  region: {required: true, minLength: 2, maxLength: 3, pattern: "^[a-z]+$"}
`

func mustParse(t *testing.T, text string) *Manifest {
	t.Helper()
	m, err := Parse("plugin.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// module is a core module with sections of these contents, each custom.
func module(contents ...string) []byte {
	m := []byte("\x00asm\x01\x00\x00\x00")
	for _, c := range contents {
		m = append(append(m, 0, byte(len(c))), c...)
	}
	return m
}

// TestTravelsInTheModule: what was read from YAML comes out of the module again, once, and the rest of the module stays.
func TestTravelsInTheModule(t *testing.T) {
	const odd = `name: a
config: {x: {description: "\x7f \x85 \x91 \0", default: "\r\n"}, n: {type: integer, default: 9223372036854775807}}`
	for _, text := range []string{whole, odd, "name: a", "name: a\ncapabilities: []\nconfig: {}"} {
		m := mustParse(t, text)
		plain := module("\x04name", "\x01x1")
		once, err := Embed(plain, m)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Of(once)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(m, got); diff != "" {
			t.Errorf("the manifest changed on its way (-before +after):\n%s", diff)
		}
		if !strings.HasPrefix(string(once), string(plain)) {
			t.Error("the module is another one")
		}
		again, err := Embed(once, m)
		if err != nil || string(again) != string(once) {
			t.Errorf("a second time it is another module, or %v", err)
		}
	}
}

func TestModulesWithoutManifest(t *testing.T) {
	for name, code := range map[string][]byte{
		"none": module("\x04name"), "an empty file": nil, "a component": []byte("\x00asm\x0d\x00\x01\x00"), "cut short": module("\x04name")[:12],
		"a section that says it is larger": append(module(), 0, 200, 200, 1),
	} {
		if m, err := Of(code); m != nil || err != nil {
			t.Errorf("%s: got %v, %v", name, m, err)
		}
	}
	if _, err := Embed([]byte("\x00asm\x0d\x00\x01\x00"), &Manifest{Name: "a"}); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("into a component: got %v", err)
	}
}

// TestAnotherABI: its keys may be others, so the version is what the error is about.
func TestAnotherABI(t *testing.T) {
	_, err := Of(module("\x0fparley.manifest" + `{"name":"a","abi":2,"new":1}`))
	if !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), "needs ABI version 2, but this parley supports version 1: update Parley") {
		t.Errorf("got %v", err)
	}
}

func TestRefusals(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"", "plugin.yaml:1: name is missing: set it to the plugin's name"},
		{"name: a\nabi: 2", "plugin.yaml:2: the plugin needs ABI version 2, but this parley supports version 1: update Parley"},
		{"name: a\ncapabilites: []", `plugin.yaml:2: unknown key "capabilites"; did you mean "capabilities"?`},
		{"name: a\nconfig:\n  x: {typ: string}", `plugin.yaml:3: unknown key "typ"; did you mean "type"?`},
		{"name: a\nconfig:\n  x: {type: text}", `plugin.yaml:3: type of x must be one of boolean, integer, number, string, got "text"`},
		{"name: a\nconfig:\n  x: {type: integer, default: 1.5}", `plugin.yaml:3: the default of x must be a whole number, got "1.5"`},
		{"name: a\nconfig:\n  x: {enum: [a], default: b}", `plugin.yaml:3: the default of x is invalid: `},
		{"name: a\nconfig:\n  x: {required: true, default: b}", `plugin.yaml:3: x is required and has a default; remove one of them`},
		{"name: a\nconfig:\n  x: {pattern: '('}", `plugin.yaml:3: x: `},
		{"name: a\ncapabilities:\n- stat", `plugin.yaml:3: unknown capability "stat"; did you mean "state"?`},
		{"name: a\ncapabilities:\n- quue:x", `plugin.yaml:3: unknown capability "quue:x"; did you mean "queue:NAME"?`},
		{"name: a\ncapabilities:\n- 'queue:'", `plugin.yaml:3: the capability "queue:" lacks a name: write queue:NAME, or queue:* for all`},
		{"name: a\ncapabilities:\n- 'queue: x'", `plugin.yaml:3: the capability "queue: x" has a space after the colon: write queue:x`},
		{"name: a\ncapabilities: [secret:a-b]", `plugin.yaml:2: the secret name "a-b" may contain only letters, digits and _, and must not start with a digit`},
		{"name: a\nlimits: {memory: 1KiB}", "plugin.yaml:2: memory must be 64KiB (one page) to 4GiB"},
	} {
		_, err := Parse("plugin.yaml", []byte(c.text))
		if !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want %s", c.text, err, c.want)
		}
	}
}

// entry is the file with one plugin that says so.
func entry(t *testing.T, says string) *config.File {
	t.Helper()
	f, err := config.Parse("parley.yaml", []byte("queues: [{name: q}]\nplugins:\n- {name: p, source: x, queue: q"+says+"}\n"))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// TestGrant: everything that is missing is named at once, with lines that can be copied and then do.
func TestGrant(t *testing.T) {
	m := mustParse(t, "name: p\ncapabilities: [state, queue:copies, queue_peek, secret:KEY]\nlimits: {memory: 768MiB, time: 5s}\nconfig: {a: {default: x}, b: {required: true}}")
	_, _, err := m.Grant(entry(t, ", capabilities: [queue_peek]"), 0)
	const want = "InvalidValue: parley.yaml:3: plugin p asks for state, queue:copies, secret:KEY, a limit of 768MiB for memory, which the config file does not grant; " +
		"add capabilities: [queue_peek, state, queue:copies], secrets: {KEY: env:KEY}, limits: {memory: 768MiB}"
	if err == nil || err.Error() != want {
		t.Fatalf("got  %v\nwant %s", err, want)
	}
	_, lines, _ := strings.Cut(want, "; add ")
	got, _, err := m.Grant(entry(t, ", "+lines+", config: {b: 5}"), 0)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"state", "queue:copies", "queue_peek", "secret:KEY"}, got.Capabilities); diff != "" || !got.Confined {
		t.Errorf("capabilities, confined %v:\n%s", got.Confined, diff)
	}
	if diff := cmp.Diff(map[string]string{"a": "x", "b": "5"}, got.Config); diff != "" {
		t.Errorf("config:\n%s", diff)
	}
	if got.Limits.Time.String() != "5s" || got.Limits.Memory.String() != "768MiB" {
		t.Errorf("limits: %v, %v", got.Limits.Time, got.Limits.Memory)
	}
}

func TestGrantRefuses(t *testing.T) {
	for _, c := range []struct{ name, asks, says, want string }{
		{"another queue", "queues: [orders]", "", "parley.yaml:3: plugin p handles the queue orders, not q: "},
		{"a setting that is missing", "config: {a: {required: true, description: where}}", "", "config is missing a, which the plugin requires: add config: {a: …} (where)"},
		{"a setting that is written otherwise", "config: {region: {required: true}}", ", config: {regin: x}", `config has regin, which the plugin does not read; did you mean "region"?`},
		{"a setting of another type", "config: {n: {type: integer}}", ", config: {n: many}", `config: n must be a whole number, got "many"`},
		{"a number with spaces", "config: {n: {type: integer}}", ", config: {n: ' 5'}", `config: n must be a whole number, got " 5"`},
		{"a setting out of bounds", "config: {n: {type: integer, maximum: 5}}", ", config: {n: 6}", `config: n is invalid: `},
		{"less than it needs", "limits: {effects: 10}", ", limits: {effects: 9}", "plugin p asks for a limit of 10 for effects, which the config file does not grant; add limits: {effects: 10}"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, _, err := mustParse(t, "name: p\n"+c.asks).Grant(entry(t, c.says), 0)
			if !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

// TestSpareGrants: what only another version of the plugin reads is told, and stops nothing, or nobody could prepare the file for the next version.
func TestSpareGrants(t *testing.T) {
	m := mustParse(t, "name: p\ncapabilities: [secret:KEY]\nconfig: {currency: {}}")
	_, spare, err := m.Grant(entry(t, ", secrets: {KEYS: env:K, KEY: env:K}, config: {curency: x, region: x}"), 0)
	want := []string{
		`secrets has KEYS, which plugin p does not ask for; did you mean "KEY"?`, `config has curency, which plugin p does not read; did you mean "currency"?`,
		"config has region, which plugin p does not read; it reads currency",
	}
	if diff := cmp.Diff(want, spare); diff != "" || err != nil {
		t.Errorf("%v\n%s", err, diff)
	}
	_, spare, err = mustParse(t, "name: p").Grant(entry(t, ", secrets: {KEY: env:K}"), 0)
	if err != nil || len(spare) != 0 {
		t.Errorf("without a list: got %q, %v", spare, err)
	}
}

// TestDifference: a version without a list may do all that the file lets it, and has no secrets.
func TestDifference(t *testing.T) {
	free := []string{"state", "clock", "random", "queue:*", "topic:*", "service:*"}
	some := mustParse(t, "name: p\ncapabilities: [state, queue:a, secret:KEY]")
	for _, c := range []struct {
		name           string
		granted        []string
		now            *Manifest
		added, dropped string
	}{
		{"the same", some.Capabilities, some, "", ""},
		{"more", []string{"state"}, some, "queue:a secret:KEY", ""},
		{"less", []string{"state", "queue:*", "secret:KEY"}, some, "", "queue:*"},
		{"from no list to one", free, some, "secret:KEY", "clock random queue:* topic:* service:*"},
		{"from a list to none", some.Capabilities, nil, "queue_peek clock random queue:* topic:* service:*", "secret:KEY"},
		{"without any list", append([]string{"queue_peek"}, free...), &Manifest{Name: "p"}, "", ""},
	} {
		added, dropped := c.now.Difference(c.granted, append([]string{"queue_peek"}, free...))
		if strings.Join(added, " ") != c.added || strings.Join(dropped, " ") != c.dropped {
			t.Errorf("%s: got %q more and %q less", c.name, added, dropped)
		}
	}
}

// TestNothingStated: without a manifest, or with one that asks for nothing, the entry applies as it stands.
func TestNothingStated(t *testing.T) {
	f := entry(t, ", capabilities: [queue_peek], config: {x: 1}, limits: {memory: 1MiB}")
	for _, m := range []*Manifest{nil, {Name: "p", ABI: ABI}} {
		got, _, err := m.Grant(f, 0)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(f.Plugins[0], got); diff != "" {
			t.Errorf("it changed (-file +applies):\n%s", diff)
		}
	}
}

// TestTypesOfContracts: a contract of the file may bring no message that the plugin does not handle.
func TestTypesOfContracts(t *testing.T) {
	f, err := config.Parse("parley.yaml", []byte(`
message_types: [{name: ask}, {name: more}, {name: answer}]
contracts: [{name: c, messages: {ask: initiator, more: any, answer: target}}]
queues: [{name: q}]
services: [{name: s, queue: q, contracts: [c]}]
plugins: [{name: p, source: x, queue: q}]
`))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := mustParse(t, "name: p\ntypes: [ask, more]").Grant(f, 0); err != nil {
		t.Error(err)
	}
	_, _, err = mustParse(t, "name: p\ntypes: [ask]").Grant(f, 0)
	if err == nil || !strings.Contains(err.Error(), "parley.yaml:6: plugin p does not handle the message type more, which contract c brings to q") {
		t.Errorf("got %v", err)
	}
}

// TestDocumented: the page shows a plugin.yaml that is one and names every key, and an entry that grants what it asks for.
func TestDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/manifest.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, found := strings.Cut(string(page), "```yaml\n# plugin.yaml\n")
	text, _, _ = strings.Cut(text, "```")
	if !found {
		t.Fatal("docs/reference/manifest.md shows no plugin.yaml")
	}
	m := mustParse(t, text)
	for _, key := range []string{"name", "abi", "queues", "types", "capabilities", "limits", "config"} {
		if !strings.Contains(text, "\n"+key+":") && !strings.HasPrefix(text, key+":") {
			t.Errorf("it does not show %s:", key)
		}
	}
	if m.Limits.Memory == nil || m.Limits.HostCalls == nil || len(m.Config) == 0 {
		t.Errorf("it leaves limits or config out: %+v", m)
	}
	_, text, _ = strings.Cut(string(page), "```\nplugins:")
	text, _, _ = strings.Cut(text, "```")
	f, err := config.Parse("parley.yaml", []byte("queues: [{name: inventory}]\nplugins:"+text))
	if err != nil {
		t.Fatal(err)
	}
	if _, spare, err := m.Grant(f, 0); err != nil || spare != nil {
		t.Errorf("the entry of the page does not grant what its plugin.yaml asks for: %v, %q", err, spare)
	}
}
