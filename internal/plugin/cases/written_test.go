package cases

import (
	"errors"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/testkit/tier"
)

// TestWrittenTextsAreReadAsTheyWere: bodies are anybody's, and a case that is made of a dead letter has to have the same.
func TestWrittenTextsAreReadAsTheyWere(t *testing.T) {
	for _, body := range []string{
		"", "\n", " \n", "\n- a\n", "\n# a", "\n\"", "  a\nb", "\ta\nb", "a\r\nb\r\n", "a\n\n", "{\n  \"a\": 1\n}\n", "a\u2028b\nc", "\x00", "~", "5", "- a", "a: b # c", "<a>\n\t<b/>\n</a>",
	} {
		text, err := Text(&File{Cases: []Case{{Name: "a", State: State{"key" + body: body}, Steps: []Step{{Messages: []Message{{Content: Content{SessionID: "s", Body: body}}}}}}}})
		if err != nil {
			t.Errorf("%q cannot be written: %v", body, err)
			continue
		}
		f, err := Parse("f.yaml", text)
		if err != nil {
			t.Errorf("%q cannot be read: %v\n%s", body, err, text)
			continue
		}
		if c := &f.Cases[0]; c.Steps[0].Messages[0].Body != body || c.State["key"+body] != body {
			t.Errorf("%q is read as %q and %q\n%s", body, c.Steps[0].Messages[0].Body, c.State, text)
		}
		if plain, err := Plain(&Want{Description: body}); err != nil || body != "" && plain.(map[string]any)["description"] != body {
			t.Errorf("%q is %q as JSON has it, %v", body, plain, err)
		}
	}
}

// TestUpdateFindsTheEnd of what it replaces, however that is laid out.
func TestUpdateFindsTheEnd(t *testing.T) {
	tier.Slow(t)
	const a, b = "cases:\n- name: a\n  steps:\n  - messages: [{body: print x}]\n", "- name: b\n  steps:\n  - messages: [{body: print x}]\n    want: {logs: [stderr x]}\n"
	for name, text := range map[string]string{
		"a bracket that closes below its key":  a + "    want: {\n      logs: [\n        stderr y,\n      ],\n    }\n" + b,
		"a bracket in the key before":          "cases:\n- name: a\n  steps:\n  - messages: [\n      {body: print x}\n    ]\n" + b,
		"a comment further left":               a + "    want:\n      logs: [stderr y]\n# a note\n      effects: []\n" + b,
		"a comment that belongs to what comes": a + "    want:\n      logs: [stderr y]\n# on b\n" + b,
		"lists as far left as their keys":      a + "    want:\n      logs:\n      - stderr y\n" + b,
		"a want that comes first":              "cases:\n- name: a\n  steps:\n  - want: {logs: [stderr y]}\n    messages: [{body: print x}]\n" + b,
		"no line end at the end":               a + "    want: {logs: [stderr y]}",
	} {
		f, err := Parse("f.yaml", []byte(text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		results, _ := outcome(t, f)
		updated, err := f.Update(results)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		again, err := Parse("f.yaml", updated)
		if err != nil {
			t.Errorf("%s: %v\n%s", name, err, updated)
			continue
		}
		if _, lines := outcome(t, again); len(lines) > 0 || len(again.Cases) != len(f.Cases) || strings.Contains(text, "on b") && !strings.Contains(string(updated), "# on b\n- name: b") {
			t.Errorf("%s: %q\n%s", name, lines, updated)
		}
	}
}

// TestUpdateBreaksNoFile: what it cannot place it refuses, and the file stays.
func TestUpdateBreaksNoFile(t *testing.T) {
	tier.Slow(t)
	f, err := Parse("f.yaml", []byte("cases:\n- name: a\n  steps:\n  - messages: [{body: print x}]\n    want: {logs: ['stderr\n y']}\n"))
	if err != nil {
		t.Fatal(err)
	}
	results, _ := outcome(t, f)
	if text, err := f.Update(results); text != nil || !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), "f.yaml cannot be updated") {
		t.Errorf("got %v\n%s", err, text)
	}
}

// TestBeginningsOfProperties: … stands for the rest of every text, also that of a property.
func TestBeginningsOfProperties(t *testing.T) {
	effect := func(text string, typ broker.PropertyType) Effects {
		return Effects{{Effect: "queue_send", Content: Content{Properties: map[string]config.Value{"k": {Text: text, Type: typ}}}}}
	}
	for _, tc := range []struct {
		want, got Effects
		holds     bool
	}{
		{effect("order …", 0), effect("order 5", 0), true},
		{effect("order …", 0), effect("5 orders", 0), false},
		{effect("5", 0), effect("5", broker.PropertyInteger), false},
		{effect("…", 0), Effects{{Effect: "queue_send"}}, false},
	} {
		var c comparison
		if c.effects(tc.want, tc.got); tc.holds != (len(c.found) == 0) {
			t.Errorf("%v and %v: got %+v", tc.want, tc.got, c.found)
		}
	}
}

// TestNumbersAreComparedByTheirValues: languages write them in different ways.
func TestNumbersAreComparedByTheirValues(t *testing.T) {
	for got, holds := range map[string]bool{"30": true, "30.0": true, "3e1": true, "31": false, `"30"`: false, "30.000000000000000000001": false, "1e999999999": false} {
		var c comparison
		if c.body("body", []byte(`{"n":30}`), []byte(`{"n":`+got+`}`)); holds != (len(c.found) == 0) {
			t.Errorf("30 and %s: %+v", got, c.found)
		}
	}
}
