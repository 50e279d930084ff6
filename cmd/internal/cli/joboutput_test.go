package cli

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/client"
)

func TestJobOutputLeavesOutFailedAttempts(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(jobQueues)
	c, err := client.Open(t.Context(), client.Options{URL: s.redis, Namespace: s.ns})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	write := func(text string) string {
		token := s.lockJob()
		if _, err := c.AppendJobOutput(t.Context(), "reports", token, broker.JobAppend{Sequence: 1, Chunk: []byte(text)}); err != nil {
			t.Fatal(err)
		}
		return token
	}
	s.must("job", "start", "reports", "--id", "a", "--body", "x")
	s.must("settle", "reports", write("wrong"), "dead-letter", "--reason", "Bad")
	if got := s.refused(6, strings.Fields("job output reports a --follow"), "JobFailed").out; !strings.Contains(got, `"type":"discard"`) {
		t.Errorf("the events are %s", got)
	}
	s.must("job", "retry", "reports", "a")
	token := write("right\n")
	if got := s.text("job", "output", "reports", "a"); got != "right\n" {
		t.Errorf("the text is %q", got)
	}

	s.must("settle", "reports", token, "complete")
	afterWrong := s.must("job", "output", "reports", "a").lines(t)[1]["position"].(string)
	args := []string{"job", "output", "reports", "a", "--follow", "--after", afterWrong, "--redis", s.redis, "--namespace", s.ns, "-o", "table"}
	var out, errs strings.Builder
	if code := run(t.Context(), args, &out, &errs, strings.NewReader("")); code != 1 || !strings.Contains(errs.String(), "discarded later") {
		t.Errorf("a follower that has piped the failed text exits with %d: %s", code, &errs)
	}
}
