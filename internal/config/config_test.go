package config

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func TestSampleIsAccepted(t *testing.T) {
	f, err := Parse("sample.yaml", []byte(Sample))
	if err != nil {
		t.Fatal(err)
	}
	d, err := f.Definitions(nil)
	if err != nil {
		t.Fatal(err)
	}
	// The sample states the defaults, so it must come out as if it stated none.
	want := []broker.QueueSettings{broker.DefaultQueue("inventory", true), broker.DefaultQueue("hooks", true), broker.DefaultQueue("notify", false), broker.DefaultQueue("reports", false)}
	want[0].OnDeadLetter = "park" // the default has exceptions, and so no value of its own
	want[3].Jobs, want[3].OnDeadLetter = broker.DefaultJobs(), "park"
	want[3].Jobs.History = broker.JobHistory{Database: "shop", Keep: model.DefaultJobHistoryKeep} // its database has no default
	if diff := cmp.Diff(want, d.Queues[:len(want)]); diff != "" {
		t.Errorf("the sample's queues are not the defaults (-want +got):\n%s", diff)
	}
	if f.Namespace != "shop" || time.Duration(*f.Host.Drain) != host.DefaultDrain || time.Duration(*f.Host.Lease) != model.DefaultLease {
		t.Errorf("namespace %q, host %+v are not the sample's", f.Namespace, f.Host)
	}
	if got := *f.Plugins[0].Limits.Memory; got != 64<<20 {
		t.Errorf("memory limit is %d, want 64 MiB", got)
	}
}

// TestSampleNamesEveryKey keeps the manual complete: a key nobody can read about does not exist.
func TestSampleNamesEveryKey(t *testing.T) {
	var walk func(reflect.Type)
	walk = func(typ reflect.Type) {
		for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice {
			typ = typ.Elem()
		}
		if typ.Kind() != reflect.Struct || typ.PkgPath() != reflect.TypeFor[File]().PkgPath() {
			return
		}
		for i := range typ.NumField() {
			key, _, _ := strings.Cut(typ.Field(i).Tag.Get("yaml"), ",")
			if key == "" {
				continue
			}
			if !strings.Contains(Sample, key+":") {
				t.Errorf("the sample does not mention %s of %s", key, typ.Name())
			}
			walk(typ.Field(i).Type)
		}
	}
	walk(reflect.TypeFor[File]())
}

func TestOnlyAStatedZeroSkipsTheReplicas(t *testing.T) {
	f, err := Parse("t.yaml", []byte("queues: [{name: a}, {name: b, durable: auto}, {name: c, durable: 0}, {name: d, durable: 2}]\ntopics: [{name: e, durable: 0}]\n"))
	if err != nil {
		t.Fatal(err)
	}
	d, err := f.Definitions(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, q := range d.Queues {
		if q.SkipReplicas != (q.Name == "c" || q.Name == "e") || q.Durable != map[string]int{"d": 2}[q.Name] {
			t.Errorf("%s: durable %d, skips replicas: %v", q.Name, q.Durable, q.SkipReplicas)
		}
	}
	if _, err := Parse("t.yaml", []byte("queues: [{name: a, durable: -1}]")); err == nil || !strings.Contains(err.Error(), "auto or a number") {
		t.Errorf("durable -1: %v", err)
	}
}

func TestDefaultsDependOnTheService(t *testing.T) {
	src := "queues: [{name: a}, {name: b}, {name: c}, {name: d, retry: {initial: 5s}}]\nservices: [{name: //s, queue: b}, {name: //t, queue: d}]\n"
	f, err := Parse("t.yaml", []byte(src))
	if err != nil {
		t.Fatal(err)
	}
	d, err := f.Definitions(func(q string) bool { return q == "c" })
	if err != nil {
		t.Fatal(err)
	}
	last := broker.DefaultQueue("d", true)
	last.Retry.Initial, last.Retry.Max = 5*time.Second, 5*time.Second
	want := []broker.QueueSettings{
		broker.DefaultQueue("a", false), broker.DefaultQueue("b", true), broker.DefaultQueue("c", true), last,
	}
	if diff := cmp.Diff(want, d.Queues); diff != "" {
		t.Errorf("queues (-want +got):\n%s", diff)
	}
}

// Covers AC-3.
func TestBadFilesNameTheLine(t *testing.T) {
	for _, tc := range []struct{ name, src, want string }{
		{"an unknown key", "queues:\n  - name: a\n    colour: red\n", `t.yaml:3: unknown key "colour"`},
		{"an unknown key at the top", "namespace: x\nquues: []\n", `t.yaml:2: unknown key "quues"`},
		{"a key in capitals", "Namespace: x\n", `t.yaml:1: unknown key "Namespace"`},
		{"a key given twice", "namespace: x\nnamespace: y\n", `t.yaml:2: the file has the key "namespace" twice, also in line 1; remove one`},
		{"a second document", "namespace: x\n---\nnamespace: y\n", `t.yaml:3: a second document`},
		{"a reserved character", "queues:\n  - name: ok\n  - name: 'a#b'\n", `InvalidName: t.yaml:3: the queue name "a#b" holds "#"`},
		{"a reserved segment", "queues:\n  - name: a/$deadletterqueue\n", `t.yaml:2: the queue name "a/$deadletterqueue" holds the reserved segment`},
		{"a slash in front", "queues: [{name: /a}]\n", `t.yaml:1: the queue name "/a" starts or ends with a slash`},
		{"a name that is missing", "queues:\n  - name: a\n  - retention: on\n", `t.yaml:3: queue: name is missing`},
		{"a queue twice", "queues:\n  - name: a\n  - name: a\n", `t.yaml:3: queue "a" is defined twice`},
		{"a switch that is neither", "queues:\n  - name: a\n    retention: maybe\n", `InvalidValue: t.yaml:3: retention must be on or off (true or false), got "maybe"`},
		{"a size with a wrong unit", "plugins:\n  - {name: p, source: p, queue: a,\n     limits: {memory: 64MB}}\n", `InvalidValue: t.yaml:3: memory must be a size such as 64MiB, 512KiB or 262144, got "64MB"`},
		{"a negative duration", "host:\n  drain: -1s\n", `InvalidValue: t.yaml:2: drain must be a duration such as 500ms, 5s, 2h or 7d, got "-1s"`},
		{"a duration without a unit", "host: {drain: 30}\n", `InvalidValue: t.yaml:1: drain must be a duration such as 500ms, 5s, 2h or 7d, got "30"`},
		{"max_delivery_count 0", "queues:\n- name: a\n  max_delivery_count: 0\n", `t.yaml:3: max_delivery_count must be a number from 1 to 2147483647, got 0`},
		{"a text for a number", "queues:\n- name: a\n  max_delivery_count: many\n", `t.yaml:3: max_delivery_count must be a whole number such as 10, got "many"`},
		{"a lock too long", "queues:\n- {name: a, lock_duration: 6m}\n", `t.yaml:2: lock_duration must be 1s to 5m, got 6m`},
		{"a mapping for a list", "queues: {name: a}\n", `t.yaml:1: queues must be a sequence (a list), got a mapping`},
		{"a contract for nobody", "contracts:\n  - name: //c\n    messages: {//x: target}\n", `8492: t.yaml:2: `},
		{"a type twice in one contract", "contracts:\n  - {name: //a, messages: {//x: any}}\n  - name: //c\n    messages:\n      //x: any\n      //y: any\n      //x: target\n", `8403: t.yaml:7: the contract lists the message type more than once: "//x"`},
		{"a type twice on one line", "contracts: [{name: //c, messages: {//x: any, '//x': any}}]\n", `8403: t.yaml:1: `},
		{"another key of a contract twice", "contracts:\n  - name: //c\n    name: //d\n    messages: {//x: any}\n", `t.yaml:3: an entry of contracts has the key "name" twice, also in line 2`},
		{"a direction that is none", "contracts:\n  - name: //c\n    messages:\n      //x: any\n      //y: both\n", `t.yaml:5: //y must be one of initiator, target, any, got "both"`},
		{"a plugin on a forwarding queue", "queues:\n- {name: a, forward_to: b}\n- name: b\nplugins:\n- {name: p, source: p, queue: a}\n", `ForwardOfPlugin: t.yaml:5: `},
		{"a queue that forwards to itself", "queues:\n- name: a\n- {name: b, forward_to: b}\n", `ForwardToItself: t.yaml:3: `},
		{"a topic that is a queue", "queues:\n  - name: a\ntopics:\n  - name: a\n", `t.yaml:4: "a" is a queue and a topic`},
		{"a topic with a setting of readers", "topics:\n  - {name: a, max_delivery_count: 3}\n", `t.yaml:2: unknown key "max_delivery_count"`},
		{"a subscription with a colon", "topics:\n  - name: a\n    subscriptions:\n      - name: b:c\n", `t.yaml:4: the subscription name "b:c" holds ":"`},
		{"a subscription twice", "topics:\n  - name: a\n    subscriptions:\n      - name: b\n      - name: b\n", `t.yaml:5: subscription "b" is defined twice`},
		{"a subscription with a size", "topics:\n  - name: a\n    subscriptions:\n      - name: b\n        max_message_size: 1\n", `t.yaml:5: max_message_size is a setting of the topic`},
		{"a subscription that cannot lock so long", "topics:\n  - name: a\n    subscriptions:\n      - name: b\n        lock_duration: 1h\n", `t.yaml:5: lock_duration must be`},
		{"unrouted to nowhere", "topics:\n  - name: a\n    unrouted: b\n", `t.yaml:3: unrouted names the subscription "b"`},
		{"unrouted with rules", "topics:\n  - name: a\n    unrouted: b\n    subscriptions:\n      - name: b\n        rules: [{name: r}]\n", `t.yaml:6: subscription "b" receives the unrouted messages`},
		{"a filter that is none", rule("sql: \"color =\""), `t.yaml:7: rule "r": line 1, column 8`},
		{"an action that is none", rule("sql: a = 1, action: DROP x"), `t.yaml:7: rule "r": `},
		{"a correlation with no value", rule("correlation: {sys.Label: 5}"), `t.yaml:7: rule "r": correlation sys.Label: `},
		{"a filter of both kinds", rule("sql: a = 1, correlation: {a: 1}"), `t.yaml:7: rule "r": it has both sql and correlation`},
		{"a plugin on a topic", "topics:\n  - name: a\nplugins:\n  - {name: p, source: p, queue: a}\n", `t.yaml:4: "a" is a topic: name one of its subscriptions`},
		{"signatures by nobody", "host:\n  require_signature: on\n", `t.yaml:2: require_signature needs trusted_keys`},
		{"a capability that is none", "plugins:\n  - {name: p, source: p, queue: a,\n     capabilities: [queue_peek,\n     teleport]}\n", `t.yaml:4: unknown capability "teleport"; expected one of: queue_peek, conversation_end, queue_enable, state, clock, random, queue:NAME, `},
		{"a secret as a capability", "plugins:\n  - {name: p, source: p, queue: a, capabilities: ['secret:KEY']}\n", `t.yaml:2: grant a secret by giving its source: write secrets: {KEY: env:KEY}`},
		{"a capability without a name", "plugins:\n  - {name: p, source: p, queue: a, capabilities: ['']}\n", `t.yaml:2: unknown capability ""`},
		{"a capability alone", "plugins:\n  - {name: p, source: p, queue: a, capabilities: queue_peek}\n", `t.yaml:2: capabilities must be a sequence (a list), got "queue_peek"`},
		{"readers from inside and outside", "plugins:\n  - {name: p, source: p, queue: a}\nevent_notifications:\n  - {event: queue_activation, queue: a, to: s}\n", `9718: t.yaml:4: `},
		{"a plugin on the dead letters of a topic", "topics:\n  - name: a\nplugins:\n  - {name: p, source: p, queue: a/$DeadLetterQueue}\n", `t.yaml:4: "a" is a topic: name one of its subscriptions`},
		{"a plugin on transfer dead letters", "plugins:\n  - {name: p, source: p, queue: a/$transfer/$deadletterqueue}\n", `t.yaml:2: a/$Transfer/$DeadLetterQueue cannot have a plugin`},
		{"a plugin on dead letters that go elsewhere", "queues:\n  - {name: a, forward_dead_letters_to: b}\nplugins:\n  - {name: p, source: p, queue: a/$DeadLetterQueue}\n", `t.yaml:4: a queue with a plugin cannot forward: dead letters of queue "a" go to "b"`},
		{"two plugins on one dead-letter queue", "plugins:\n  - {name: p, source: p, queue: a/$DeadLetterQueue}\n  - {name: q, source: p, queue: a/$deadletterqueue}\n", `t.yaml:3: queue "a/$DeadLetterQueue" already has the plugin "p"`},
		{"two plugins on one queue", "plugins:\n  - {name: p, source: p, queue: a}\n  - {name: q, source: p, queue: a}\n", `t.yaml:3: queue "a" already has the plugin "p"`},
		{"retry the wrong way round", "queues:\n  - name: a\n    retry:\n      initial: 5s\n      max: 1s\n", `t.yaml:5: retry: max (1s) is below initial (5s)`},
		{"jitter that is not a number", "queues:\n  - {name: a, retry: {jitter: .nan}}\n", `t.yaml:2: jitter must be a number such as 0.5, got ".nan"`},
		{"a namespace with a slash", "namespace: a/b\n", `t.yaml:1: the namespace "a/b" holds a slash`},
		{"an unclosed bracket", "queues: [\n", `t.yaml:1: `},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := Parse("t.yaml", []byte(tc.src))
			if err == nil {
				t.Fatal("the file is accepted")
			}
			if broker.ExitCode(err) != broker.ExitUsage {
				t.Errorf("exit code %d, want %d", broker.ExitCode(err), broker.ExitUsage)
			}
			if !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("got %q, want one line with %q", err, tc.want)
			}
		})
	}
}

func TestParseSize(t *testing.T) {
	for text, want := range map[string]Size{"0": 0, "262144": 262144, "1KiB": 1024, "64 MiB": 64 << 20, "2GiB": 2 << 30, "7B": 7} {
		if got, err := ParseSize(text); err != nil || got != want {
			t.Errorf("ParseSize(%q) = %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "-1", "1.5MiB", "64MB", "MiB", "9223372036854775807KiB", "0x10", "1e3"} {
		if got, err := ParseSize(text); err == nil {
			t.Errorf("ParseSize(%q) = %d, want an error", text, got)
		}
	}
}

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"0": 0, "5s": 5 * time.Second, "1m30s": 90 * time.Second, "7d": 168 * time.Hour, "0.5s": 500 * time.Millisecond} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("ParseDuration(%q) = %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "5", "-5s", "1.5d", "-1d", "NaN", "99999999d", "1y"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("ParseDuration(%q) = %v, want an error", text, got)
		}
	}
}

// FuzzParse looks for bytes that crash or stall the reading of a file. Whatever is accepted must also turn into
// definitions, and whatever is refused must say so in one line.
func FuzzParse(f *testing.F) {
	f.Add([]byte(Sample))
	f.Add([]byte("queues: [{name: a, retry: {jitter: .5}}]"))
	f.Add([]byte("a: &a [*a]"))
	f.Add([]byte("host: &h {drain: 5s}\nqueues: *h"))
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := Parse("fuzz.yaml", data)
		if err != nil {
			if broker.ExitCode(err) != broker.ExitUsage || strings.Contains(err.Error(), "\n") {
				t.Fatalf("got %q with exit code %d, want one line and %d", err, broker.ExitCode(err), broker.ExitUsage)
			}
			return
		}
		for i := range file.MessageTypes {
			file.MessageTypes[i].Schemas = nil
		}
		if _, err := file.Definitions(nil); err != nil {
			t.Fatalf("accepted, but it has no definitions: %v", err)
		}
	})
}

func TestADigestFollowsTheDefinitionsAndNothingElse(t *testing.T) {
	digest := func(text string) string {
		f, err := Parse("f.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return f.digest(nil)
	}
	seen := map[string]string{"": "an error"}
	for _, text := range []string{
		"queues: [{name: q}]", "{revision: 1, queues: [{name: q}]}", "queues: [{name: q, durable: 0}]", "queues: [{name: q, retention: off}]",
		"queues: [{name: q, jobs: {}}]", "queues: [{name: q, rate_limit: {rate: 5/s}}]", "queues: [{name: q, rate_limit: {rate: 5/m}}]",
		"queues: [{name: q, lock_duration: 5s}]", "queues: [{name: q, lock_duration: 6s}]", "plugin_templates: [{name: t-*}]",
		"topics: [{name: t, subscriptions: [{name: s}]}]", "topics: [{name: t, subscriptions: [{name: s, rules: []}]}]",
		"topics: [{name: t, subscriptions: [{name: s, max_size: 1MiB}]}]",
		rule("correlation: {n: 5}"), rule(`correlation: {n: "5"}`), rule("sql: a > @d, parameters: {d: 5m}"), rule("sql: a > @d, parameters: {d: 6m}"),
	} {
		if other, isTaken := seen[digest(text)]; isTaken {
			t.Errorf("%s has the digest of %s", text, other)
		}
		seen[digest(text)] = text
	}
	if digest("queues: [{name: q}]") != digest("# a comment\nhost: {lease: 5s}\nqueues:\n  - name: q") {
		t.Error("the digest follows more than the definitions")
	}
}

func TestTheSampleHasADigest(t *testing.T) {
	f, err := Parse("sample.yaml", []byte(Sample))
	if err != nil || f.digest(nil) == "" {
		t.Errorf("a key cannot be encoded, or %v", err)
	}
}
