package config

import (
	"strings"
	"testing"
)

func TestBadArgumentsAndVariablesAreRejected(t *testing.T) {
	for keys, want := range map[string]string{
		`source: p, args: --minify`:                   "must be a sequence",
		`source: p, args: ["a\0"]`:                    "zero byte",
		`source: p, env: {A: "a\0"}`:                  "zero byte",
		`source: p, env: {A=b}`:                       "write env: {NAME: value}",
		`source: p, env: {PARLEY_QUEUE: q}`:           "reserved",
		`source: p, env: {A: b}, secrets: {A: env:A}`: "both env and secrets",
		`source: p, env: {A: "${B}"}`:                 "write secrets: {A: env:B}",
		`source: p, env: {A: env:B}`:                  "write secrets: {A: env:B}",
		`source: p, limits: {tmp_bytes: 0}`:           "at least 1",
		`push: {url: "https://a.test"}, env: {A: b}`:  "does not apply to a push plugin",
	} {
		_, err := Parse("parley.yaml", []byte("queues: [{name: q}]\nplugins: [{name: p, queue: q, "+keys+"}]"))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "parley.yaml:2") {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func TestATextThatLooksLikeMoreIsRejectedUnlessItIsTagged(t *testing.T) {
	for keys, want := range map[string]string{
		`env: {TZ: UTC}`:                          "",
		`env: {TZ: Europe/Stockholm}`:             "write TZ: !!str Europe/Stockholm",
		`env: {TZ: !!str Europe/Stockholm}`:       "",
		`env: {A: !!str "${B}"}`:                  "",
		`config: {KEY: "env:X"}`:                  `write secrets: {X: env:X}, or !!str "env:X"`,
		`config: {KEY: !!str "env:X"}`:            "",
		`<<: {config: {KEY: !!str "env:X"}}`:      "",
		`config: {A: !!str "env:X", B: "env:X"}`:  `the text "env:X"`,
		`config: {note: "env: prod", a: "${b}c"}`: "",
		`args: [-v, "${Y}"]`:                      "{Y: env:Y}",
		`args: [-v, !!str "${Y}"]`:                "",
	} {
		for _, text := range []string{"plugins: [{name: p, queue: q, source: p, " + keys + "}]", "plugin_templates: [{name: t-*, " + keys + "}]"} {
			_, err := Parse("parley.yaml", []byte(text))
			wantRejection(t, text, err, want)
		}
	}
}

func TestABuiltFileKeepsItsTags(t *testing.T) {
	built, err := loadIn(t, "", `plugins: [{name: p, queue: q, source: p, config: {A: !!str "env:X"}, env: {TZ: !!str Europe/Oslo}}]`).Relocated(nil)
	if err == nil {
		_, err = Parse("built.yaml", built)
	}
	wantRejection(t, string(built), err, "")
}
