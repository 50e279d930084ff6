package cases

import (
	"slices"
	"testing"

	"parley/internal/testkit/tier"
)

func TestCasesOfJobs(t *testing.T) {
	tier.Slow(t)
	f, err := Parse("jobs.yaml", []byte(`cases:
  - name: job
    jobs: true
    steps:
      - messages: [{body: job 42}]
        want: {effects: [{effect: job_result, body: "42"}], progress: '{"done": 1}', output: "42"}
      - messages: [{body: job 42}]
        want: {effects: [{effect: job_result, body: "43"}], progress: '{"done": 2}', output: more}
  - name: plain
    steps:
      - messages: [{body: job 42}]
        want: {outcome: rolled_back, last_error: "HandlerError: ERR_NO_JOB…"}
`))
	if err != nil {
		t.Fatal(err)
	}
	_, lines := outcome(t, f)
	if want := []string{`8: job 2 effects[0].body: want "43", got "42"`, `8: job 2 output: want "more", got "42"`, "8: job 2 progress.done: want 2, got 1"}; !slices.Equal(lines, want) {
		t.Errorf("got %q, want %q", lines, want)
	}
}
