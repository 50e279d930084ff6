package admin

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
)

// brokerSources are the texts of the scripts and of the Go files that may write events.
func brokerSources(t *testing.T) []string {
	t.Helper()
	texts := map[string][]string{} // by what their names end with
	err := filepath.WalkDir(filepath.Join("..", "broker", "redisbroker"), func(name string, d fs.DirEntry, err error) error {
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
		note(regexp.MustCompile(`(?:['"]type['"], |fields = \{)['"](\w+)['"], ['"]queue['"](.*)\n`), text)
	}
	page, err := os.ReadFile(filepath.Join("..", "docs", "reference", "events.md"))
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
		if got := EventText(&e); got != want {
			t.Errorf("%s:\n got %s\nwant %s", e.Type, got, want)
		}
	}
	for kind, text := range eventTexts { // also when fields are missing
		if got := text(eventFields{&broker.Event{Type: kind, Fields: map[string]any{}}}); got == "" || strings.Contains(got, "%!") {
			t.Errorf("%s without fields: %q", kind, got)
		}
	}
}

func TestAnEventShowsNumbersThatItHasAsText(t *testing.T) {
	f := eventFields{new(broker.Event)}
	f.Fields = map[string]any{"failed": "20", "units": "21", "kept_failed": "1", "kept_units": "182"}
	if text := eventTexts["canary_given_up"](f); !strings.Contains(text, "20 of 21 failed, and 1 of 182") {
		t.Errorf("got %q", text)
	}
}

func TestMissedRunsNameTheirScheduleOrTimer(t *testing.T) {
	for field, want := range map[string]string{"name": "schedule x missed 4 runs", "conversation_handle": "the timer of conversation x missed 4 runs"} {
		f := eventFields{new(broker.Event)}
		f.Fields = map[string]any{field: "x", "runs": "4"}
		if text := eventTexts["schedule_missed"](f); text != want {
			t.Errorf("got %q, want %q", text, want)
		}
	}
}
