package cli

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

const jobQueues = "queues: [{name: reports, jobs: {}}, {name: plain}]\n"

func (s cli) lockJob() string {
	s.t.Helper()
	return s.must("receive", "reports", "--settle", "none").object(s.t)["lock_token"].(string)
}

func TestJobCommands(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(jobQueues)
	s.refused(2, strings.Fields("job start plain --body x"), "NotAJobQueue")
	s.wantCount("plain", "total", 0)
	for _, verb := range []string{"show", "wait", "cancel", "retry"} {
		s.refused(4, []string{"job", verb, "reports", "none"}, "JobNotFound")
	}
	ends := func(code int, reason, status, line string) {
		t.Helper()
		if got := s.refused(code, strings.Fields(line), reason).object(t); got["status"] != status {
			t.Errorf("%s printed %v", line, got)
		}
	}
	ends(8, "JobNotDone", "queued", "job start reports --id a --body x --wait 1ms")
	if got := s.must("job", "start", "reports", "--id", "a", "--body", "y").object(t); got["duplicate"] != true {
		t.Errorf("a repeat printed %v", got)
	}
	s.must("settle", "reports", s.lockJob(), "dead-letter", "--reason", "Bad")
	ends(6, "Bad", "failed", "job wait reports a")
	s.must("job", "retry", "reports", "a")

	token := s.lockJob()
	s.refused(2, []string{"settle", "reports", token, "renew", "--result", "1"}, "only valid with complete")
	s.refused(2, []string{"settle", "reports", token, "complete", "--progress", "1"}, "only valid with renew")
	s.must("settle", "reports", token, "renew", "--progress", "half")
	s.must("settle", "reports", token, "complete", "--result-file", writeFile(t, "result", "[9007199254740993]\n"))
	done := s.must("job", "wait", "reports", "a")
	if !strings.Contains(done.out, `"progress":"half","result":[9007199254740993],"error":null`) {
		t.Errorf("the completed job is %s", done.out)
	}

	s.must("job", "start", "reports", "--id", "a", "--body", "x", "--debounce", "1h")
	follower := s.start("job", "wait", "reports", "a", "--follow")
	follower.await("scheduled")
	s.must("job", "cancel", "reports", "a")
	follower.await("cancelled")
	ends(7, "JobCancelled", "cancelled", "job wait reports a")
	s.must("job", "wait", "reports", "a", "--uid", done.object(t)["uid"].(string))
	for line, want := range map[string]int{"job list reports": 2, "job list reports --max 1": 1, "job list reports --status completed": 1} {
		if got := s.must(strings.Fields(line)...).lines(t); len(got) != want {
			t.Errorf("%s printed %v", line, got)
		}
	}
	s.refused(2, strings.Fields("job bulk rerun --status failed --status completed --yes"), "--status is given twice")
}

func TestACancelNamesTheDebouncedJobThatItTakes(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(jobQueues)
	old := s.must("job", "start", "reports", "--id", "a", "--body", "x").object(t)["uid"].(string)
	debounced := s.must("job", "start", "reports", "--id", "a", "--body", "y", "--debounce", "1h").object(t)["uid"]
	for range 2 {
		if got := s.must("job", "cancel", "reports", "a", "--uid", old).object(t); got["also_cancelled_uid"] != debounced {
			t.Errorf("the cancel printed %v, want also_cancelled_uid %v", got, debounced)
		}
	}
}

func TestPurgeAndDeleteWarnOfTheUndoStepsThatTheySkip(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	c, err := cmdutil.Connect(t.Context(), cmdutil.ConnectOptions{URL: s.redis, Namespace: s.ns})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, verb := range []string{"purge", "delete"} {
		for _, hasBegun := range []bool{false, true} {
			s.apply(jobQueues)
			s.must("job", "start", "reports", "--body", "x")
			if hasBegun {
				beginWorkflow(t, inclient.Store(c.Client))
			}
			if got := s.run("queue", verb, "reports", "--yes").err; strings.Contains(got, "skips their undo steps") != hasBegun {
				t.Errorf("%s with a half-run workflow (%v) said %q", verb, hasBegun, got)
			}
		}
	}
}

func beginWorkflow(t *testing.T, b model.Readers) {
	reader, err := b.OpenReader(t.Context(), "reports", model.ReaderOptions{Slots: 1, Limit: 1, Lease: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	reply, err := reader.Turn(t.Context(), model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})
	if err != nil || len(reply.Units) != 1 {
		t.Fatalf("received %+v, %v", reply, err)
	}
	page := model.Effect{Kind: model.EffectJournal, Journal: &model.JournalCommit{Page: []byte("page"), Pages: 1, Digest: "v1"}}
	_, err = reader.Turn(t.Context(), model.TurnRequest{Settle: []model.Settlement{{Unit: reply.Units[0], Effects: []model.Effect{page}}}, Top: 1})
	if err = errors.Join(err, reader.Close(t.Context())); err != nil {
		t.Fatal(err)
	}
}

func TestAPeekedJobCanBeSentAgain(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(jobQueues)
	s.must("job", "start", "reports", "--id", "a", "--body", "x", "--prop", "n:=1")
	peeked := s.must("peek", "reports").out
	s.must("settle", "reports", s.lockJob(), "dead-letter")
	exported := s.must("deadletter", "export", "reports").out
	for _, line := range []string{peeked, exported} {
		s.must("job", "cancel", "reports", "a")
		s.must("send", "reports", "--from-ndjson", writeFile(t, "jobs.ndjson", line))
		if got := s.must("job", "show", "reports", "a").object(t); got["status"] != "queued" {
			t.Errorf("after sending %s the job is %v", line, got)
		}
	}
}

func TestATraceFindsAJobWhoseMessageIsGone(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(jobQueues)
	s.must("job", "start", "reports", "--id", "a", "--body", "x")
	s.must("job", "cancel", "reports", "a")
	if got := s.must("trace", "a").object(t); got["status"] != "cancelled" || got["command"] != "parley job show reports a" {
		t.Errorf("the trace is %v", got)
	}
}
