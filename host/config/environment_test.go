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

func TestATimeZoneVariableGetsAWarning(t *testing.T) {
	for zone, want := range map[string]int{"UTC": 0, "Europe/Stockholm": 1} {
		f, err := Parse("parley.yaml", []byte("queues: [{name: q}]\nplugins: [{name: p, queue: q, source: p, env: {TZ: "+zone+"}}]"))
		if err != nil {
			t.Fatal(err)
		}
		if got := f.Warnings(); len(got) != want {
			t.Errorf("%s: got %q", zone, got)
		}
	}
}
