package config

import (
	"strings"
	"testing"
)

func TestJSONKeepsItsMeaning(t *testing.T) {
	t.Parallel()
	type document struct {
		Text   string            `yaml:"text"`
		Number *int              `yaml:"number"`
		Size   Size              `yaml:"size"`
		Map    map[string]string `yaml:"map"`
	}
	for text, want := range map[string]string{
		`{"text":"Europe\/Berlin"}`:                                       "Europe/Berlin",
		`{"text":"\ud83d\ude00 \u00fc"}`:                                  "😀 ü",
		"{\"text\":\"a\u0085b \u2028 c\u007f\ufffe\"}":                    "a\u0085b \u2028 c\u007f\ufffe",
		"\t{\n\t\"text\"\n\t:\n\t\"tabs\"\r}\t":                           "tabs",
		"\ufeff" + `{"text":"\/"}`:                                        "/",
		`{"text":null,"number":null,"map":null}`:                          "",
		`{"text":"null","number":1E2,"size":4096.0}`:                      "null",
		`{"map":{"<<":"a","` + strings.Repeat("k", 2000) + `":"b"}}`:      "",
		`{text: flow style, map: {"is": "still YAML"},} # with a comment`: "flow style",
	} {
		var got document
		if _, err := Decode("f.json", []byte(text), &got); err != nil || got.Text != want {
			t.Errorf("%.80q: got %q, %v; want %q", text, got.Text, err, want)
		}
	}
	for text, want := range map[string]string{
		"{\n\"text\":\"\\/\",\n\"txet\":1}":                                 `f.json:3: unknown key "txet"`,
		"{\"text\":\"\\/\",\n\"text\":\"b\"}":                               `f.json:2: the file has the key "text" twice`,
		"{\n// why\n\"text\": \"a\"}":                                       "f.json:2: invalid JSON",
		"{\n\"text\":\"\\ud83d\"}":                                          "f.json:2: a string has half of a surrogate pair",
		"{\"text\":\"\\/\",\n\n\"number\":1 \"map\":{}}":                    "f.json:3: invalid JSON",
		`{"map":` + strings.Repeat("[", 99) + strings.Repeat("]", 99) + "}": "nested more than",
	} {
		if _, err := Decode("f.json", []byte(text), new(document)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80q: got %v, want %q", text, err, want)
		}
	}
}

func TestAccessAndEventsThatAreWiderThanMeant(t *testing.T) {
	const hook = "host: {api: {listen: ':1'}}\nqueues: [{name: q, jobs: {}}]\nwebhooks: [{name: w, secret: 'env:S', queue: q, signal: {name: paid, job: id}, %s}]"
	const typed = "host: {api: {listen: ':1'}}\nwebhooks: [{name: w, secret: 'env:S', queue: q, %s}]"
	const rule = "host: {api: {listen: ':1'}, console: {oidc: {issuer: 'https://a', client_id: c, redirect_url: 'https://b/login/callback', allow: [{groups: [g], role: read, %s}]}}}"
	for _, c := range []struct{ file, keys, want string }{
		{hook, "provider: stripe", "every event of webhook w"},
		{hook, "provider: stripe, events: [a]", ""},
		{hook, "provider: stripe, events: ['*']", ""},
		{hook, "provider: stripe, events: ['*', a]", "in full"},
		{hook, "provider: stripe, events: []", "in full"},
		{hook, "provider: hmac", ""},
		{hook, "provider: stripe, events: ['a.*']", "in full"},
		{hook, "provider: hmac, events: [a]", "needs event_field"},
		{hook, "provider: hmac, events: [a], event_field: $.type", "joined by dots"},
		{hook, "provider: stripe, type: paid", "a signal has no type"},
		{typed, "provider: stripe, type: order", ""},
		{typed, "provider: stripe, type_from_event: on", ""},
		{typed, "provider: stripe, type: order, type_from_event: on", "not both"},
		{typed, "provider: hmac, type_from_event: on", "needs event_field"},
		{typed, "provider: stripe, type: '${event}'", "write type_from_event: on"},
		{rule, "entities: ", "entities is blank"},
		{rule, "entities: [q]", ""},
	} {
		_, err := Parse("f.yaml", []byte(strings.Replace(c.file, "%s", c.keys, 1)))
		wantRejection(t, c.keys, err, c.want)
	}
}

func TestSettingsThatHTTPSendersMayNotMeetAreWarnings(t *testing.T) {
	t.Parallel()
	const hook = "\nwebhooks: [{name: w, provider: hmac, secret: 'env:S', queue: q, keep_headers: [X-Shop]}]"
	for text, want := range map[string]string{
		"queues: [{name: q, fairness: {key: tenantId}}]":                           `f.yaml:1: the header Parley-Property-tenantId sets the property "tenantid"`,
		"topics: [{name: t, subscriptions: [{name: s, fairness: {key: Tenant}}]}]": `the property "tenant"`,
		"queues: [{name: q, fairness: {key: X-Shop}}]" + hook:                      "",
		"queues: [{name: q, fairness: {key: tenant_id}}]":                          "",
	} {
		f, err := Parse("f.yaml", []byte(text))
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if got := strings.Join(f.Warnings(), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestSettingsThatAWebhookCannotMeetAreRejected(t *testing.T) {
	t.Parallel()
	const hook = "\nwebhooks: [{name: w, provider: hmac, secret: 'env:S', queue: q, keep_headers: [X-Shop]}]"
	for text, want := range map[string]string{
		"queues: [{name: q, fairness: {key: x-shop}}]":                             `f.yaml:2: webhook w keeps the header as "X-Shop"`,
		"topics: [{name: q, subscriptions: [{name: s, fairness: {key: x-shop}}]}]": `keeps the header as "X-Shop"`,
		"queues: [{name: q}, {name: other, fairness: {key: x-shop}}]":              "",
		"queues: [{name: q, requires_session: on}]":                                "every delivery",
	} {
		_, err := Parse("f.yaml", []byte(text+hook))
		wantRejection(t, text, err, want)
	}
}

func TestAStarTakesEveryEvent(t *testing.T) {
	t.Parallel()
	for events, want := range map[string]int{`["*"]`: 0, "[a, b]": 2} {
		f := loadIn(t, "", "webhooks: [{name: w, provider: stripe, secret: 'env:S', queue: q, signal: {name: paid, job: id}, events: "+events+"}]")
		if got := f.Webhooks[0].OnlyEvents(); len(got) != want {
			t.Errorf("%s takes only %q", events, got)
		}
	}
}
