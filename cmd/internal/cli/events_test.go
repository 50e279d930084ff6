package cli

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/api"
	"parley/broker"
	"parley/internal/text/timestamp"
)

// TestEventsForScripts: filters, proper types, no empty fields.
func TestEventsForScripts(t *testing.T) {
	t.Parallel()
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
	t.Parallel()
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
	t.Parallel()
	now := time.Date(2026, 3, 4, 5, 6, 7, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{
		"15m": "15m0s ", "2d": "48h0m0s ", "04:30": "0s 2026-03-04T04:30:00+01:00", "23:50": "0s 2026-03-03T23:50:00+01:00", "2026-03-01": "0s 2026-03-01T00:00:00+01:00",
		"2026-03-01 10:00": "0s 2026-03-01T10:00:00+01:00", "2026-01-31T02:00:00Z": "0s 2026-01-31T02:00:00Z",
	} {
		ago, at, err := timestamp.ParsePastTime("--since", text, now)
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
	t.Parallel()
	v, err := json.Marshal(api.Event{Event: broker.Event{ID: "1-0", Type: "host_lost", Fields: map[string]any{"host": "<a>", "type": "x"}}})
	if err != nil || string(v) != `{"type":"host_lost","time":null,"id":"1-0","host":"\u003ca\u003e"}` {
		t.Errorf("%s, %v", v, err)
	}
}
