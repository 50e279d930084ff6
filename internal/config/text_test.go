package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"parley/broker"
)

// lookalikes are texts that a reader of YAML may take for a number, a switch, a date or nothing.
var lookalikes = []string{
	"1.10", "1.0", "1.00", "010", "0123", "+5", "-0", "1_000", "1e3", "0x1F", "0o17", "0b11", "1:20", ".5", "5.", ".inf", "-.Inf", ".nan",
	"yes", "no", "on", "off", "y", "N", "true", "True", "FALSE", "null", "Null", "NULL", "~", "2026-11-30", "2026-11-30T10:00:00Z",
	"123456789012345678901234567890", "1.7976931348623157e309", "0.1000000000000000055511151231257827", "=", "caf\u00e9",
}

func TestTextsAreWhatIsWritten(t *testing.T) {
	for _, text := range lookalikes {
		for _, written := range []string{text, "'" + text + "'", `"` + text + `"`, "!!str '" + text + "'"} {
			for _, end := range []string{"\n", "\r\n"} {
				src := strings.ReplaceAll(fmt.Sprintf(`namespace: %[1]s
message_types:
  - name: %[1]s
contracts:
  - name: %[1]s
    messages:
      ? %[2]s
      : any
queues:
  - name: &q %[1]s
services:
  - {name: %[1]s, queue: *q, contracts: [%[1]s]}
plugins:
  - name: %[1]s
    source: %[1]s
    queue: %[1]s
    config:
      version: %[1]s # as it stands
      ? %[2]s
      : %[1]s
`, written, strings.TrimPrefix(written, "!!str ")), "\n", end)
				f, err := Parse("f.yaml", []byte(src))
				if err != nil {
					t.Errorf("%s: %v", written, err)
					continue
				}
				p, s := f.Plugins[0], f.Services[0]
				got := []string{f.Namespace, f.MessageTypes[0].Name, f.Contracts[0].Name, f.Queues[0].Name, s.Name, s.Queue, s.Contracts[0], p.Name, p.Source, p.Queue, p.Config["version"], p.Config[text]}
				for i, g := range got {
					if g != text {
						t.Errorf("%s: text %d is %q", written, i, g)
					}
				}
				if f.Contracts[0].Messages[text] != "any" || len(p.Config) != 2 {
					t.Errorf("%s: got the keys %v and %v", written, f.Contracts[0].Messages, p.Config)
				}
			}
		}
	}
}

func TestTypesThatDifferInZerosAreTwo(t *testing.T) {
	f, err := Parse("f.yaml", []byte("message_types: [{name: 1.0}, {name: 1.00}]\ncontracts: [{name: c, messages: {1.0: any, 1.00: target}}]\n"))
	if err != nil {
		t.Fatal(err)
	}
	if got := f.Contracts[0].Messages; !reflect.DeepEqual(got, map[string]string{"1.0": "any", "1.00": "target"}) {
		t.Errorf("got %v", got)
	}
}

func TestOtherWaysToWriteTexts(t *testing.T) {
	f, err := Parse("f.yaml", []byte(`plugins:
  - name: p
    source: ./p
    queue: q
    top: &n 12
    config: &c
      lines: |
        1.10
          on
      folded: >-
        one
        two
      empty:
      quoted: "a\tb\u00e9 # no comment"
      doubled: 'it''s'
      long: plain text
        goes on
  - {name: r, source: ./r, queue: r, config: {<<: *c, lines: 007, more: *n}}
`))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"lines": "1.10\n  on\n", "folded": "one two", "empty": "", "quoted": "a\tb\u00e9 # no comment", "doubled": "it's", "long": "plain text goes on"}
	if got := f.Plugins[0].Config; !reflect.DeepEqual(got, want) || *f.Plugins[0].Top != 12 {
		t.Errorf("got %q", got)
	}
	want["lines"], want["more"] = "007", "12"
	if got := f.Plugins[1].Config; !reflect.DeepEqual(got, want) {
		t.Errorf("merged: got %q", got)
	}
}

// Each refusal says where, which key, what is wrong and what would be right, and each of that once.
func TestRefusalsInFull(t *testing.T) {
	for _, c := range []struct{ name, src, want string }{
		{"Latin-1", "namespace: a\nqueues: [{name: caf\xe9}]\n", "InvalidValue: f.yaml:2: the byte 0xe9 is not valid UTF-8; save the file as UTF-8"},
		{"UTF-16", "\xff\xfen\x00", "InvalidValue: f.yaml:1: the byte 0xff is not valid UTF-8; save the file as UTF-8"},
		{"a fraction of a message", "queues:\n- name: a\n  max_delivery_count: 1.5\n", `InvalidValue: f.yaml:3: max_delivery_count must be a whole number such as 10, got "1.5"`},
		{"a number that some read as octal", "queues:\n- name: a\n  max_delivery_count: 010\n", `InvalidValue: f.yaml:3: max_delivery_count must be a whole number such as 10, got "010"`},
		{"a number that is too great", "queues:\n- name: a\n  max_delivery_count: 99999999999999999999\n", `InvalidValue: f.yaml:3: max_delivery_count must be a whole number such as 10, got "99999999999999999999"`},
		{"a key that is no text of ours", "queues:\n- name: a\n  5: x\n", `InvalidValue: f.yaml:3: unknown key "5"; expected one of: name, retention, archive, `},
		{"a list for a text", "queues:\n- name: [a]\n", "InvalidValue: f.yaml:2: name must be a string, got a sequence (a list)"},
		{"a text with a colon between brackets", "services:\n- {name: a, queue: b, contracts: [a: b]}\n", "InvalidValue: f.yaml:2: contracts must be a string, got a mapping (key: value); quote a string that contains a colon"},
		{"a mapping for a duration", "host:\n  drain: {s: 5}\n", "InvalidValue: f.yaml:2: drain must be a duration such as 5s, got a mapping (key: value)"},
		{"a text for the file", "queues\n", `InvalidValue: f.yaml:1: the file must be a mapping (key: value), got "queues"`},
		{"a text for a queue", "queues:\n- a\n", `InvalidValue: f.yaml:2: an entry of queues must be a mapping (key: value), got "a"`},
		{"an alias of nothing", "namespace: a\nqueues: [{name: *n}]\n", "InvalidValue: f.yaml:2: the alias *n is undefined: no &n comes before it"},
		{"a tab in front", "queues:\n- name: a\n\tdurable: 1\n- name: b\n", "InvalidValue: f.yaml:3: tabs are not allowed in indentation"},
		{"a list behind a mapping", "namespace: [\n  a]\n- name: a\n", "InvalidValue: f.yaml:3: the line is not indented like its siblings"},
		{"a line too far left", "queues:\n  - name: a\n    durable: 1\n   retention: on\nservices: [\n  ]\n", "InvalidValue: f.yaml:4: the line is not indented like its siblings"},
		{"a quote that does not end", "namespace: 'a\nqueues:\n- name: b\n", "InvalidValue: f.yaml:1: the quote that begins here is never closed"},
		{"a weekday that is none", "schedules:\n- {name: n, to: //s,\n   cron: 0 0 * * 8}\n", `InvalidValue: f.yaml:3: cron "0 0 * * 8": day of week "8": 8 is not in 0-7, nor in sun-sat`},
		{"a zone that is none", "schedules:\n- {name: n, to: //s, cron: '@daily',\n   time_zone: Mars}\n", `InvalidValue: f.yaml:3: time zone "Mars" is not in the IANA database; name one such as Europe/Stockholm`},
		{"a date that does not come", "schedules:\n- {name: n, to: //s, cron: 0 0 30 2 *}\n", `InvalidValue: f.yaml:2: cron "0 0 30 2 *": it cannot fire within 5 years: the date does not come`},
		{"no cron", "schedules:\n- {name: n, to: //s}\n", `InvalidValue: f.yaml:2: schedule: cron is missing, such as 0 2 * * * for daily at 02:00`},
		{"more readers than there can be", "queues: [{name: q}]\nplugins:\n- {name: p, source: p, queue: q, max_queue_readers: 40000}\n", "InvalidValue: f.yaml:3: max_queue_readers must be a number from 0 to 32767, got 40000"},
		{"a time below a millisecond", "plugins:\n- {name: p, source: p, queue: q, limits: {time: 999us}}\n", "InvalidValue: f.yaml:2: time must be at least 1ms"},
		{"a message size above what Redis takes", "queues: [{name: q, max_message_size: 1GiB}]\n", "InvalidValue: f.yaml:1: max_message_size must be 1 byte to 512MiB"},
		{"cron without quotes", "schedules:\n- name: a\n  to: //s\n  cron: */5 * * * *\n- name: b\n", `InvalidValue: f.yaml:4: a string that begins with * or & must be in quotes, such as "* * * * *"`},
		{"a key without a colon", "queues:\n- name: a\n  retention on\n  durable: 1\n", "InvalidValue: f.yaml:3: a key must be followed by a colon and a space"},
		{"a colon without a space", "queues:\n- name:a\n", `InvalidValue: f.yaml:2: an entry of queues must be a mapping (key: value), got "name:a"; put a space after the colon`},
		{"a non-breaking space", "queues:\n- name:\u00a0a\n  durable: 1\n", "InvalidValue: f.yaml:2: a non-breaking space (U+00A0) follows the colon; replace it with a plain space"},
		{"a non-breaking space before an empty line", "namespace:\u00a0a\n\nqueues: []\n", "InvalidValue: f.yaml:1: a non-breaking space"},
		{"a non-breaking space before a comment", "namespace:\u00a0a\r\n\r\n# none yet\r\nqueues: []\r\n", "InvalidValue: f.yaml:1: a non-breaking space"},
		{"a non-breaking space in a comment", "queues:\n# note:\u00a0one\n\t- name: a\n", "InvalidValue: f.yaml:3: tabs are not allowed"},
		{"a bracket that does not end", "queues: [{name: a}\nservices: []\n", "InvalidValue: f.yaml:1: the bracket opened here is never closed, or a comma is missing"},
		{"no level", "priorities: [{name: a}]\n", "InvalidValue: f.yaml:1: priority: level is missing, or 0: a number from 1 (low) to 10 (high)"},
		{"a tag", "namespace: !!binary YQ==\n", "InvalidValue: f.yaml:1: namespace has the unsupported tag !!binary; remove it"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Parse("f.yaml", []byte(c.src))
			if err == nil || broker.ExitCode(err) != broker.ExitUsage || !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("got  %v\nwant %s", err, c.want)
			}
		})
	}
}

func TestAMarkInFrontOfUTF8IsNoPartOfTheFirstKey(t *testing.T) {
	f, err := Parse("f.yaml", []byte("\ufeffnamespace: a\n"))
	if err != nil || f.Namespace != "a" {
		t.Errorf("got %+v, %v", f, err)
	}
}
