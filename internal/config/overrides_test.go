package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

const sharedKeys = `name: shop
host: {lease: 5s}
queues:
  - {name: a, retry: {initial: 1s, max: 1m}}
  - name: b
topics: [{name: t, subscriptions: [{name: s, rules: [{name: r, correlation: {n: 5, text: "5"}}]}]}]
plugins:
  - {name: p, queue: a, source: p, capabilities: [clock, random], config: {url: dev, zip: 010}}
`

const productionKeys = `environments:
  staging: {}
  production:
    namespace: live
    queues:
      - name: c
      - name: a
        retry: {max: 1h}
    topics: [{name: t, subscriptions: [{name: s, rules: [{name: r, correlation: {n: 6}}]}]}]
    plugins:
      - {name: p, capabilities: [clock], config: {url: prod}}
`

const productionAlone = `name: shop
namespace: live
host: {lease: 5s}
queues: [{name: a, retry: {initial: 1s, max: 1h}}, {name: b}, {name: c}]
topics: [{name: t, subscriptions: [{name: s, rules: [{name: r, correlation: {n: 6, text: "5"}}]}]}]
plugins: [{name: p, queue: a, source: p, capabilities: [clock], config: {url: prod, zip: "010"}}]
`

func loadIn(t *testing.T, e Environment, text string) *File {
	t.Helper()
	path := filepath.Join(t.TempDir(), "f.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := e.Load(path)
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return f
}

func wantKeysOf(t *testing.T, got *File, text string) {
	t.Helper()
	want := reflect.ValueOf(*loadIn(t, "", text))
	for field, value := range reflect.ValueOf(*got).Fields() {
		if other := want.FieldByIndex(field.Index); field.Tag.Get("yaml") != "" && !reflect.DeepEqual(value.Interface(), other.Interface()) {
			t.Errorf("%s in %q: got %+v, want %+v", field.Name, got.Environment, value, other)
		}
	}
}

func TestVariantsOfAFileWithEnvironmentsAgree(t *testing.T) {
	const clean = sharedKeys + productionKeys
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(clean)
	for name, text := range map[string]string{
		"clean":              clean,
		"Windows":            "\ufeff" + strings.ReplaceAll(clean, "\n", "\r\n"),
		"UTF-16":             utf16,
		"comments":           "---\n" + strings.ReplaceAll(clean, "\n", "  # why\n\n"),
		"environments first": productionKeys + sharedKeys,
		"quoted":             sharedKeys + strings.NewReplacer("production", `"production"`, "name: a", "'name': 'a'").Replace(productionKeys),
		"merged":             strings.Replace(clean, "production:", "live: &live", 1) + "  production: {<<: *live}\n",
		"aliased": strings.NewReplacer("{name: p, queue: a, source: p", "&entry {name: &p p, queue: a, source: *p",
			"{name: p, capabilities", "{<<: *entry, capabilities").Replace(clean),
		"JSON": `{"name": "shop", "host": {"lease": "5s"}, "queues": [{"name": "a", "retry": {"initial": "1s", "max": "1m"}}, {"name": "b", "lock_duration": null}],
			"topics": [{"name": "t", "subscriptions": [{"name": "s", "rules": [{"name": "r", "correlation": {"n": 5, "text": "5"}}]}]}],
			"plugins": [{"name": "p", "queue": "a", "source": "p", "capabilities": ["clock", "random"], "config": {"url": "dev", "zip": "010"}}],
			"environments": {"staging": {}, "production": {"namespace": "live", "queues": [{"name": "c"}, {"retry": {"max": "1h"}, "name": "a"}],
			"topics": [{"name": "t", "subscriptions": [{"name": "s", "rules": [{"name": "r", "correlation": {"n": 6}}]}]}],
			"plugins": [{"name": "p", "capabilities": ["clock"], "config": {"url": "prod"}}]}}}`,
	} {
		t.Run(name, func(t *testing.T) {
			built, err := loadIn(t, "staging", text).Relocated(map[string]string{"p": "p.wasm"})
			if err != nil {
				t.Fatal(err)
			}
			for e, want := range map[Environment]string{"": sharedKeys, "staging": sharedKeys, "production": productionAlone} {
				wantKeysOf(t, loadIn(t, e, text), want)
				wantKeysOf(t, loadIn(t, e, string(built)), strings.Replace(want, "source: p", "source: p.wasm", 1))
			}
		})
	}
}

func TestRelocatingKeepsEveryKey(t *testing.T) {
	built, err := loadIn(t, "", Sample).Relocated(nil)
	if err != nil {
		t.Fatal(err)
	}
	wantKeysOf(t, loadIn(t, "", string(built)), Sample)
}

func TestErrorsOfEnvironmentsKeepTheirLines(t *testing.T) {
	for _, tc := range []struct {
		environment    Environment
		old, new, want string
	}{
		{"prodution", "", "", `:10: unknown environment "prodution"; did you mean "production"`},
		{"production", productionKeys, "", "the file has none"},
		{"", "environments:", "env:", `:9: unknown key "env"; did you mean "environments"`},
		{"", "{max: 1h}", "{mxa: 1h}", `:16: unknown key "mxa"`},
		{"production", "[clock]", "[clokc]", `:19: unknown capability "clokc"`},
		{"production", "source: p,", "source: p, top: 0,", ":8: top must be"},
		{"production", "name: p, capabilities", "name: typo, capabilities", ":19: plugin: queue is missing"},
		{"production", "- name: c", "- name: a", `:15: queue "a" is defined twice`},
		{"production", "- name: c", "- status: active", ":14: queue: name is missing"},
		{"", "{max: 1h}", "null", ":16: retry is empty, but an environment cannot remove"},
		{"", "staging: {}", "staging: {plugins: []}", ":10: plugins is empty"},
		{"", "staging: {}", "staging: {environments: {}}", ":10: environments cannot be nested"},
		{"", "staging: {}", "production: {}", `:11: environments has the key "production" twice`},
		{"", "staging: {}", "a b:", ":10: the name of an environment"},
		{"", "staging: {}", "staging: on", ":10: environment staging must be a mapping"},
		{"", productionKeys, "environments: [production]", ":9: environments must be a mapping"},
	} {
		_, err := tc.environment.Parse("f.yaml", []byte(strings.Replace(sharedKeys+productionKeys, tc.old, tc.new, 1)))
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("with %q: got %v, want %s", tc.new, err, tc.want)
		}
	}
}

func TestAnEnvironmentMergesEventNotifications(t *testing.T) {
	const shared = "queues: [{name: a}, {name: b}]\n"
	f := loadIn(t, "production", shared+`event_notifications: [{event: dead_letters, queue: a, to: dev}, {event: queue_disabled, queue: a, to: dev}]
environments:
  production:
    event_notifications: [{event: queue_disabled, queue: a, to: pager}, {event: dead_letters, queue: b, to: pager}]
`)
	wantKeysOf(t, f, shared+"event_notifications: [{event: dead_letters, queue: a, to: dev}, {event: queue_disabled, queue: a, to: pager}, {event: dead_letters, queue: b, to: pager}]")
}

func TestAnOverrideWithAMisspeltNameGetsAWarning(t *testing.T) {
	for name, warns := range map[string]bool{"order": true, "Orders": true, "orderss": true, "orders": false, "orders2": false, "borders-eu": false, "others": false} {
		warnings := loadIn(t, "", "queues: [{name: orders}]\nenvironments:\n  production:\n    queues: [{name: "+name+", max_size: 1MiB}]\n").Warnings()
		if (len(warnings) > 0) != warns || warns && !strings.Contains(warnings[0], `f.yaml:4: environment production adds "`+name+`" to queues, beside "orders"`) {
			t.Errorf("%s: got %q", name, warnings)
		}
	}
}
