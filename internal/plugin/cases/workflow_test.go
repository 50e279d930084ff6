package cases

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

func TestCasesOfWorkflows(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	r, err := Open(compiled.Plugin(t, "../../workflow/testdata/versioned"), compiled.Dir(), func(*config.Plugin) (guest.Options, error) { return guest.Options{}, nil })
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	f, err := Parse("w.yaml", []byte(`cases:
  - name: mocked
    mocks: [{step: ship, result: '"!"'}]
    steps:
      - messages: [{message_id: o}]
        want: {status: waiting, effects: [{effect: queue_send, queue: out, message_id: o}]}
      - {after: 8760h, want: {waits_for: signal "go"}}
      - {signal: {name: go}, want: {result: '"A!"'}}
  - name: cancelled
    mocks: [{child: part, result: "1"}, {child: part, pending: true}]
    steps:
      - {messages: [{body: children}], want: {waits_for: child "part" on queue "kids"}}
      - {cancel: true, want: {status: cancelled, timeline: [step charge completed, child part completed, child part cancelled, cancel completed]}}
  - name: parked
    steps:
      - messages: [{body: bug}]
      - {signal: {name: go}, want: {outcome: dead_lettered, reason: Bug, status: failed}}
  - name: unexpected failure
    steps:
      - messages: [{body: fatal}]
      - signal: {name: go}
  - name: random
    steps:
      - {messages: [{body: random}], want: {outcome: dead_lettered, reason: JournalMismatch, description: return had the data…}}
  - name: assigned in a step
    steps:
      - {messages: [{body: assigned}], want: {outcome: dead_lettered, description: 'return had the data "true", and in a replay has "false"…'}}
  - name: no mock
    steps:
      - messages: [{body: children}]
`))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	err = r.Each(t.Context(), f, func(string) bool { return true }, func(res *Result) {
		for _, d := range res.Differences {
			got = append(got, fmt.Sprintf("%s: %s: want %s, got %s", res.Case.Name, d.Field, d.Want, d.Got))
		}
	})
	if diff := cmp.Diff([]string{
		`unexpected failure: status: want no failure, got failed step "ship" failed: no such address`,
		`InvalidValue: w.yaml:30: the workflow starts the child "part", which has no mock; add mocks: [{child: part, result: ...}] to the case`,
	}, append(got, fmt.Sprint(err))); diff != "" {
		t.Error(diff)
	}
}

func TestAStepWithAttemptsThatLacksAGrantParksItsJob(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	module := compiled.Plugin(t, "../../workflow/testdata/versioned")
	r, err := Open(module, compiled.Dir(), func(*config.Plugin) (guest.Options, error) { return guest.Options{Confined: true}, nil })
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	wantToPass(t, r, `cases:
  - name: nothing is undone
    steps:
      - {messages: [{body: limited}], want: {outcome: dead_lettered, reason: CapabilityDenied, timeline: [step mail failed]}}
`)
}

func wantToPass(t *testing.T, r *Runner, file string) {
	t.Helper()
	f, err := Parse("w.yaml", []byte(file))
	if err == nil {
		err = r.Each(t.Context(), f, func(string) bool { return true }, func(res *Result) {
			if len(res.Differences) > 0 {
				t.Errorf("%s: %+v", res.Case.Name, res.Differences)
			}
		})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestCausesReachAWorkflowUnderTest(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	module := compiled.Plugin(t, "../../workflow/testdata/causes")
	r, err := Open(module, compiled.Dir(), func(*config.Plugin) (guest.Options, error) { return guest.Options{}, nil })
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	wantToPass(t, r, `cases:
  - name: returned
    steps: [{messages: [{message_id: o}], want: {result: '"declined"'}}]
  - name: mocked
    mocks: [{step: charge, error: too old, cause: '{"name": "cardError", "code": "expired"}'}]
    steps: [{messages: [{message_id: o}], want: {result: '"expired"'}}]
`)
}

func TestCasesOfWorkflowsBesidePlainHandlers(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	module := compiled.Plugin(t, "../../workflow/testdata/bytype")
	r, err := Open(module, compiled.Dir(), func(*config.Plugin) (guest.Options, error) { return guest.Options{}, nil })
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	wantToPass(t, r, `cases:
  - name: a job, an unknown type, a session's batch and a workflow
    steps:
      - {messages: [{message_type: echo, body: "1"}], want: {status: completed, result: "1"}}
      - {messages: [{message_type: ecko}], want: {outcome: dead_lettered, reason: UnknownMessageType}}
      - {messages: [{message_type: echo, session_id: s}, {session_id: s}], want: {outcome: rolled_back, last_error: "HandlerError: ERR_NO_JOB…"}}
      - {messages: [{message_type: a/waiter, body: "1"}], want: {status: waiting}}
      - {signal: {name: go}, want: {result: '"a/waiter A"'}}
`)
}
