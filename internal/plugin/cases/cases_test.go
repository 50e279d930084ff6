package cases

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
	"parley/sdk/build"
)

// probe runs the module of testdata/probe, for all tests: it is compiled once.
var probe = sync.OnceValues(func() (*Runner, error) {
	module, err := build.Compile(context.Background(), "testdata/probe")
	if err != nil {
		return nil, err
	}
	return Open(module, compiled.Dir(), func(p *config.Plugin) (guest.Options, error) {
		return guest.Options{Name: p.Name, Config: p.Config}, nil
	})
})

func runner(t *testing.T) *Runner {
	t.Helper()
	r, err := probe()
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// outcome runs all cases of f and returns their results with the differences, a line each: case, step and field.
func outcome(t *testing.T, f *File) (results []*Result, lines []string) {
	t.Helper()
	err := runner(t).Each(t.Context(), f, func(string) bool { return true }, func(r *Result) {
		results = append(results, r)
		for _, d := range r.Differences {
			lines = append(lines, fmt.Sprintf("%d: %s %d %s: want %s, got %s", d.Line, r.Case.Name, d.Step, d.Field, d.Want, d.Got))
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return results, lines
}

func TestCasesThatHold(t *testing.T) {
	tier.Slow(t)
	f, err := Load("testdata/holds.yaml")
	if err != nil {
		t.Fatal(err)
	}
	results, lines := outcome(t, f)
	for _, line := range lines {
		t.Errorf("testdata/holds.yaml:%s", line)
	}
	if len(results) != len(f.Cases) {
		t.Errorf("%d of %d cases ran", len(results), len(f.Cases))
	}
}

// wrong wants something else of every kind.
const wrong = `cases:
  - name: a
    steps:
      - messages: [{session_id: s, body: 'send {"n":[1,2],"m":"x"}'}]
        want:
          effects: [{effect: queue_send, queue: other, session_id: s, body: 'send {"n":[1,2],"m":"x"}', properties: {k: 1}}]
          state: {k: v}
          logs: [info hello]
  - name: b
    steps:
      - messages: [{conversation_handle: c, body: timer 5s}]
        want: {effects: []}
      - messages: [{conversation_handle: c, body: timer 5s}]
        want: {effects: [{effect: dialog_end, conversation_handle: c}]}
      - messages: [{conversation_handle: c, body: later}]
        want: {outcome: rolled_back, last_error: "HandlerError: never", retry_after: 2m}
      - messages: [{conversation_handle: c, body: later}]
        want:
          outcome: dead_lettered
`

func TestDifferencesNameTheField(t *testing.T) {
	tier.Slow(t)
	f, err := Parse("wrong.yaml", []byte(wrong))
	if err != nil {
		t.Fatal(err)
	}
	_, got := outcome(t, f)
	want := []string{
		`6: a 1 effects[0].queue: want "other", got "{\"n\":[1,2],\"m\":\"x\"}"`,
		`6: a 1 effects[0].properties.k: want 1 (integer), got nothing`,
		`7: a 1 state k: want "v", got nothing`,
		`8: a 1 logs[0]: want "info hello", got nothing`,
		`12: b 1 effects[0]: want nothing, got timer_after c`,
		`14: b 2 effects[0].effect: want dialog_end, got timer_after c`,
		`16: b 3 last_error: want "HandlerError: never", got "HandlerError: not now"`,
		`16: b 3 retry_after: want 2m, got 1m`,
		`19: b 4 outcome: want dead_lettered, got rolled_back: HandlerError: not now`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestUpdate: what was written anew holds, and what did not have to change is as it was.
func TestUpdate(t *testing.T) {
	tier.Slow(t)
	text := strings.Replace(wrong, "cases:", "# kept\ncases:\n  - name: new\n    steps:\n    - messages: [{body: print x}] # kept\n\n  - name: held\n    steps: [{messages: [{body: print y}], want: {logs: [stderr y]}}]\n", 1)
	f, err := Parse("wrong.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	results, _ := outcome(t, f)
	updated, err := f.Update(results)
	if err != nil {
		t.Fatal(err)
	}
	again, err := Parse("wrong.yaml", updated)
	if err != nil {
		t.Fatalf("%v\n%s", err, updated)
	}
	if _, lines := outcome(t, again); len(lines) > 0 {
		t.Errorf("what was written anew does not hold: %q\n%s", lines, updated)
	}
	const first = `# kept
cases:
  - name: new
    steps:
    - messages: [{body: print x}] # kept
      want:
        outcome: committed
        effects: []
        logs:
          - stderr x

  - name: held
    steps: [{messages: [{body: print y}], want: {logs: [stderr y]}}]
`
	if !strings.HasPrefix(string(updated), first) {
		t.Errorf("got\n%s\nwant it to begin with\n%s", updated, first)
	}
	if once, err := again.Update(nil); err != nil || string(once) != string(updated) {
		t.Errorf("a second update changes it: %v\n%s", err, once)
	}
}

func TestRefusedFiles(t *testing.T) {
	const step = "cases:\n- name: a\n  steps:\n  - "
	for _, tc := range []struct{ name, text, want string }{
		{"nothing", "", "f.yaml:1: cases is missing or empty"},
		{"an unknown key", "cases:\n- name: a\n  step: []\n", `f.yaml:3: unknown key "step"; did you mean "steps"?`},
		{"no name", "cases:\n- steps: []\n", "f.yaml:2: the case has no name"},
		{"no steps", "cases:\n- name: a\n", `f.yaml:2: the case "a" has no steps`},
		{"a name twice", "cases:\n- name: a\n  steps: [{timer: c}]\n- name: a\n", `f.yaml:4: the name "a" is already used in line 2`},
		{"an empty step", step + "after: 5s\n", "f.yaml:4: a step has either messages or the timer"},
		{"a plain message and a session", step + "messages: [{body: a}, {session_id: b}]\n", "must all be plain, or share one session"},
		{"a state of nobody", "cases:\n- name: a\n  state: {k: v}\n  steps: [{messages: [{body: a}]}]\n", "f.yaml:3: a plain message has no state: give the messages of the first step a session_id"},
		{"two sessions", step + "messages: [{session_id: a}, {session_id: b}]\n", "share one session or conversation group"},
		{"an outcome that is none", step + "timer: c\n    want:\n      outcome: commit\n", `f.yaml:6: outcome must be one of committed, rolled_back, dead_lettered, released, postponed, got "commit"`},
		{"an effect that is none", step + "timer: c\n    want: {effects: [{effect: send}]}\n", `f.yaml:5: effect must be one of conversation_end, dialog_begin`},
		{"a function that nobody refuses", step + "timer: c\n    refuse: {log: ERR_INVALID}\n", `f.yaml:5: refuse "log": the broker can refuse`},
		{"a code that no broker gives", step + "timer: c\n    refuse: {queue_send: ERR_FAULT}\n", `"ERR_FAULT" is not a broker error code: use one of ERR_REFUSED, ERR_UNKNOWN_CONVERSATION`},
		{"two bodies", step + "messages: [{body: a, body_base64: YQ==}]\n", "f.yaml:4: give one of body, body_base64 and body_file"},
		{"no base64", step + "messages: [{body_base64: 'ä'}]\n", "f.yaml:4: body_base64 must be base64"},
		{"a file that is not there", step + "messages: [{body_file: none}]\n", "f.yaml:4: body_file none cannot be read: no such file"},
	} {
		_, err := Parse("f.yaml", []byte(tc.text))
		if !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.want)
		}
	}
}

func TestFind(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a[1]*")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, missing := range []string{dir, filepath.Join(dir, "none")} {
		if _, err := Find(missing); !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), "there are no cases in "+missing) {
			t.Errorf("got %v", err)
		}
	}
	for _, name := range []string{"b.yml", "a.yaml", "c.txt"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("cases: [{name: a, steps: [{timer: c}]}]"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files, err := Find(dir)
	if err != nil || len(files) != 2 || files[0].Path() != filepath.Join(dir, "a.yaml") {
		t.Errorf("got %v, %v, want a.yaml and b.yml", files, err)
	}
}

// TestTimerThatIsNotThere: a case that waits for it is a mistake of its author.
func TestTimerThatIsNotThere(t *testing.T) {
	tier.Slow(t)
	f, err := Parse("f.yaml", []byte("cases:\n- name: a\n  steps:\n  - timer: c\n"))
	if err != nil {
		t.Fatal(err)
	}
	err = runner(t).Each(t.Context(), f, func(string) bool { return true }, func(*Result) {})
	if !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), `f.yaml:4: no timer of the conversation "c" runs`) {
		t.Errorf("got %v", err)
	}
}
