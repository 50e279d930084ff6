package cli

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/api"
	"parley/broker"
)

// brokerSources are the texts of the scripts and of the Go files that may write events.
func brokerSources(t *testing.T) []string {
	t.Helper()
	texts := map[string][]string{} // by what their names end with
	err := filepath.WalkDir(filepath.Join("..", "..", "broker", "redisbroker"), func(name string, d fs.DirEntry, err error) error {
		kind := filepath.Ext(name)
		if err != nil || kind != ".go" && kind != ".lua" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := os.ReadFile(name)
		texts[kind] = append(texts[kind], string(text))
		return err
	})
	if err != nil || len(texts) != 2 {
		t.Fatalf("found %d Go files and %d scripts, %v: the walk is broken", len(texts[".go"]), len(texts[".lua"]), err)
	}
	return append(texts[".go"], texts[".lua"]...)
}

// TestEveryEventIsInWords holds what is written to what is shown and documented: types, and of each its fields.
func TestEveryEventIsInWords(t *testing.T) {
	written := map[string][]string{}
	note := func(call *regexp.Regexp, text string) {
		for _, m := range call.FindAllStringSubmatch(text, -1) {
			fields := written[m[1]]
			for _, f := range regexp.MustCompile(`['"]([a-z_]+)['"], `).FindAllStringSubmatch(m[2], -1) {
				if f[1] != "g" {
					fields = append(fields, f[1])
				}
			}
			written[m[1]] = fields
		}
	}
	for _, text := range brokerSources(t) {
		note(regexp.MustCompile(`\bevent\(.*?now, '(\w+)'((?s:.*?))\n`), text)
		note(regexp.MustCompile(`\bevent\(c, the_time, '(\w+)'(.*)\n`), text)
		note(regexp.MustCompile(`\bp\.[tT]ell\("(\w+)"(.*)\n`), text)
		note(regexp.MustCompile(`['"]type['"], ['"](\w+)['"], ['"]queue['"](.*)\n`), text)
	}
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", "events.md"))
	if err != nil {
		t.Fatal(err)
	}
	documented := map[string]string{}
	for _, m := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\|.*\\| (.*) \\|$").FindAllStringSubmatch(string(page), -1) {
		documented[m[1]] = m[2]
	}
	types := slices.Sorted(maps.Keys(written))
	if d := cmp.Diff(types, slices.Sorted(maps.Keys(documented))); d != "" {
		t.Errorf("docs/reference/events.md has other types than are written (-written +documented):\n%s", d)
	}
	if d := cmp.Diff(types, slices.Sorted(maps.Keys(eventTexts))); d != "" {
		t.Errorf("eventTexts has other types than are written (-written +in words):\n%s", d)
	}
	for kind, fields := range written {
		for _, f := range fields {
			if f != "time" && f != "group" && !strings.Contains(documented[kind], "`"+f+"`") {
				t.Errorf("docs/reference/events.md does not tell the field %s of %s", f, kind)
			}
		}
	}
}

// TestEventsAreSentences: in the table stands what that event has, and nothing else.
func TestEventsAreSentences(t *testing.T) {
	for want, e := range map[string]broker.Event{
		"off: message 4 failed, the 5th failure in a row, last: Trap: unreachable": {Type: "queue_disabled", Fields: map[string]any{"reason": "poison", "rollbacks": int64(5), "sequence_number": int64(4), "last_error": "Trap: unreachable"}},
		"receive_disabled by anna@web1":                                            {Type: "queue_disabled", Fields: map[string]any{"reason": "operator", "status": "receive_disabled", "client": "anna@web1"}},
		"host web1:7 died or stalled with 12 messages (1, 2, …): 9 failed attempts, and 3 that may not have begun and are not counted": {Type: "host_lost", Fields: map[string]any{
			"host": "web1:7", "messages": int64(12), "sequence_numbers": []int64{1, 2}, "attempts": int64(9), "uncertain": int64(3),
		}},
		"host web1:7 died or stalled: its heartbeat stopped":                                                 {Type: "host_lost", Fields: map[string]any{"host": "web1:7"}},
		"the lock of session a in shop is free again, with 1 message that waited: no live owner for r:x:y:1": {Type: "ghost_lock", Fields: map[string]any{"session_id": "a", "path": "shop", "reader": "r:x:y:1", "messages": int64(1)}},
		"some thing 7": {Type: "of_a_later_version", Fields: map[string]any{"some_thing": int64(7)}},
	} {
		if got := eventText(&e); got != want {
			t.Errorf("%s:\n got %s\nwant %s", e.Type, got, want)
		}
	}
	for kind, text := range eventTexts { // also when fields are missing
		if got := text(facts{&broker.Event{Type: kind, Fields: map[string]any{}}}); got == "" || strings.Contains(got, "%!") {
			t.Errorf("%s without fields: %q", kind, got)
		}
	}
}

// TestEventsForScripts: filters, proper types, no empty fields.
func TestEventsForScripts(t *testing.T) {
	s := newCLI(t)
	s.poisoned("shop")
	s.apply("queues: [{name: other}]\n")
	s.must("queue", "disable", "other")
	for _, e := range s.must("events").lines(t) {
		for k, v := range e {
			if v == nil || v == "" {
				t.Errorf("%v: %s is empty", e["type"], k)
			}
		}
	}
	e := s.must("events", "--queue", "shop", "--type", "queue_disabled", "--since", "1h", "--last", "1").object(t)
	if e["rollbacks"] != 5.0 || e["sequence_number"] != 2.0 || e["message_id"] != "order 17" {
		t.Errorf("%v", e)
	}
	id := e["id"].(string)
	if next := s.must("events", "--after", id).lines(t); len(next) != 1 || next[0]["queue"] != "other" {
		t.Errorf("behind %s: %v", id, next)
	}
	shows(t, s.text("events", "--last", "1"), `(?m)queue_disabled +other +disabled by `, `(?m)^for later events: parley events --after \d+-\d+/other$`)
	s.refused(2, []string{"events", "--since", "soon"}, "--since", "15m")
	s.refused(2, []string{"events", "--last", "0"}, "--last")
	s.refused(4, []string{"events", "--queue", "nowhere"}, "nowhere")
}

// TestFollowingEventsMissesNoneAcrossARestart goes on behind the last event that was seen, each time.
func TestFollowingEventsMissesNoneAcrossARestart(t *testing.T) {
	s := newCLI(t)
	s.apply("queues: [{name: a}, {name: b}, {name: c}]\n")
	seen, after, want := []string{}, []string{}, []string{}
	for round := range 4 {
		p := s.start(append([]string{"events", "--follow"}, after...)...)
		for _, q := range []string{"a", "b", "c"} {
			s.must("queue", "disable", q)
			s.must("queue", "enable", q)
			want = append(want, q+" queue_disabled", q+" queue_enabled")
			if q == "b" && round%2 == 0 {
				p.await(`"queue":"b"`)
				p.stop()
			}
		}
		if round%2 == 1 {
			p.await(fmt.Sprintf(`"queue":%q`, "c"))
		}
		for _, line := range p.end().lines(t) {
			seen = append(seen, fmt.Sprint(line["queue"], " ", line["type"]))
			after = []string{"--after", line["id"].(string)}
		}
	}
	for _, line := range s.must(append([]string{"events"}, after...)...).lines(t) {
		seen = append(seen, fmt.Sprint(line["queue"], " ", line["type"]))
	}
	if d := cmp.Diff(want, seen); d != "" {
		t.Errorf("events (-want +seen):\n%s", d)
	}
}

func TestPastTimes(t *testing.T) {
	now := time.Date(2026, 3, 4, 5, 6, 7, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{
		"15m": "15m0s ", "2d": "48h0m0s ", "04:30": "0s 2026-03-04T04:30:00+01:00", "23:50": "0s 2026-03-03T23:50:00+01:00", "2026-03-01": "0s 2026-03-01T00:00:00+01:00",
		"2026-03-01 10:00": "0s 2026-03-01T10:00:00+01:00", "2026-01-31T02:00:00Z": "0s 2026-01-31T02:00:00Z",
	} {
		ago, at, err := api.ParsePastTime("--since", text, now)
		got := ago.String() + " "
		if !at.IsZero() {
			got += at.Format(time.RFC3339)
		}
		if err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestEventJSONKeepsItsOwnFieldsFirst(t *testing.T) {
	v, err := json.Marshal(api.Event{Event: broker.Event{ID: "1-0", Type: "host_lost", Fields: map[string]any{"host": "<a>", "type": "x"}}})
	if err != nil || string(v) != `{"type":"host_lost","time":null,"id":"1-0","host":"\u003ca\u003e"}` {
		t.Errorf("%s, %v", v, err)
	}
}
