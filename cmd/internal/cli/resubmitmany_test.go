package cli

import (
	"fmt"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestResubmitMany chooses, counts and brings back by flags.
func TestResubmitMany(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("send", "hooks", "--count", "6", "--body", "x")
	for i := range 6 {
		s.dieOf([]string{"NoPrice", "NoAddress"}[i%2], "")
	}
	priceless := []string{"deadletter", "resubmit", "hooks", "--where", "DeadLetterReason = 'NoPrice'"}
	if got := s.must(append(priceless, "--dry-run")...).object(t); got["dead_letters"] != 3.0 || got["dry_run"] != true {
		t.Errorf("a dry run said %v", got)
	}
	s.wantCount("hooks", "ready", 0)
	s.must("queue", "disable", "hooks")
	s.refused(3, append(priceless, "--yes"), "stay where they are", "parley queue enable hooks")
	s.must("queue", "enable", "hooks")
	if got := s.must(append(priceless, "--yes", "--rate", "100/s")...).object(t); got["resubmitted"] != 3.0 || got["refused"] != 0.0 {
		t.Errorf("it said %v", got)
	}
	s.wantCount("hooks", "ready", 3)
	s.refused(4, words("deadletter resubmit hooks --resume"), "no resubmit of hooks was interrupted")
	if out := s.text("deadletter", "resubmit", "hooks", "--all", "--yes"); !strings.Contains(out, "resubmitted  3") {
		t.Errorf("people read\n%s", out)
	}
	s.wantCount("hooks", "dead_letter", 0)
	if got := s.must("peek", "hooks", "--max", "1").lines(t)[0]["properties"]; fmt.Sprint(got) != "map[parley.resubmit_count:1 parley.resubmitted:1]" {
		t.Errorf("a message that came back has %v", got)
	}
	s.must("audit")
}

// TestResubmitThatIsKilledGoesOn kills the command anywhere on its way, ten times: with --resume all have come back, each once and in order, and what died
// since stays.
func TestResubmitThatIsKilledGoesOn(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	random := seededRandom(t)
	const many = 1000
	f := newDeadScale(t, 0)
	for range 10 {
		f.die(many)
		at := 1 + random.IntN(many-100)
		cmd, _, errs := command(t, "deadletter", "resubmit", "hooks", "--all", "--yes", "--rate", "4000/s", "--redis", f.s.redis, "--namespace", f.s.ns)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		redistest.Eventually(t, fmt.Sprintf("%d have come back", at), func() bool { return f.ready() >= at })
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		moved := f.ready()
		f.dieLater(3)
		if moved < many {
			if got := f.s.must("deadletter", "resubmit", "hooks", "--resume").object(t); got["resubmitted"] != float64(many) {
				t.Errorf("killed behind %d, it ended with %v", moved, got)
			}
		}
		t.Logf("killed behind %d of %d: %s", moved, many, errs)
		f.wantAll("hooks", many)
		if dead := strings.Count(f.s.must("deadletter", "list", "hooks").out, `"reason":"Later"`); dead != 3 {
			t.Errorf("%d of 3 that died later are left", dead)
		}
		f.s.must("audit")
		f.s.must("queue", "purge", "hooks", "--yes")
		f.s.must("deadletter", "purge", "hooks", "--yes")
	}
}

func (f *deadScale) ready() int {
	f.t.Helper()
	q, err := f.b.Queue(f.t.Context(), "hooks")
	if err != nil {
		f.t.Fatal(err)
	}
	return int(q.Counts.Ready)
}

// dieLater makes dead letters while others wait.
func (f *deadScale) dieLater(n int) {
	f.t.Helper()
	rs, err := f.b.Send(f.t.Context(), "hooks", make([]broker.Outgoing, n)...)
	if err != nil {
		f.t.Fatal(err)
	}
	for _, r := range rs {
		if err := f.b.DeadLetterMessage(f.t.Context(), "hooks", r.SequenceNumber, "Later", ""); err != nil {
			f.t.Fatal(err)
		}
	}
}

// wantAll wants n messages on a queue, each once and in their old order.
func (f *deadScale) wantAll(queue string, n int) {
	f.t.Helper()
	msgs, err := f.b.Peek(f.t.Context(), queue, 0, n+100)
	if err != nil {
		f.t.Fatal(err)
	}
	for i := range msgs {
		if msgs[i].Properties["n"] != fmt.Sprint(i) {
			f.t.Fatalf("in place %d is number %s", i, msgs[i].Properties["n"])
		}
	}
	if len(msgs) != n {
		f.t.Errorf("%d messages are there, want %d", len(msgs), n)
	}
}

// TestTransferDeadLettersAreSentAgainOnce kills the command anywhere on its way, three times: with --resume the other queue has all of them, each once and in order.
func TestTransferDeadLettersAreSentAgainOnce(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	random := seededRandom(t)
	const many, path = 400, "hooks/$Transfer/$DeadLetterQueue"
	f := newDeadScale(t, 0)
	other := func() int64 {
		q, err := f.b.Queue(t.Context(), "other")
		if err != nil {
			t.Fatal(err)
		}
		return q.Counts.Ready
	}
	for range 3 {
		f.s.must("queue", "disable", "other")
		f.sendInVain("other", many)
		if got := f.s.must("deadletter", "resubmit", path, "--where", "n < 2", "--dry-run").object(t); got["dead_letters"] != 2.0 {
			t.Errorf("a dry run of some says %v", got)
		}
		f.s.refused(3, []string{"deadletter", "resubmit", path, "--all", "--yes"}, "0 of 400", "400 rejected")
		f.s.must("queue", "enable", "other")
		at := 1 + random.Int64N(many-100)
		cmd, _, errs := command(t, "deadletter", "resubmit", path, "--all", "--yes", "--rate", "2000/s", "--redis", f.s.redis, "--namespace", f.s.ns)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		redistest.Eventually(t, fmt.Sprintf("%d to be sent again", at), func() bool { return other() >= at })
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if moved := other(); moved < many {
			if got := f.s.must("deadletter", "resubmit", path, "--resume").object(t); got["resubmitted"] != float64(many) {
				t.Errorf("killed behind %d, it ended with %v: %s", moved, got, errs)
			}
		}
		f.wantAll("other", many)
		f.s.wantCount("hooks", "total", 0)
		f.s.must("audit")
		f.s.must("queue", "purge", "other", "--yes")
	}
}

// sendInVain has a handler of hooks send n messages to a queue that does not take them.
func (f *deadScale) sendInVain(queue string, n int) {
	f.t.Helper()
	if _, err := f.b.Send(f.t.Context(), "hooks", broker.Outgoing{}); err != nil {
		f.t.Fatal(err)
	}
	r, err := f.b.OpenReader(f.t.Context(), "hooks", model.ReaderOptions{Slots: 1, Limit: 1, HostName: "in-vain"})
	if err != nil {
		f.t.Fatal(err)
	}
	defer func() { _ = r.Close(f.t.Context()) }()
	rep, err := r.Turn(f.t.Context(), model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})
	if err != nil || len(rep.Units) != 1 {
		f.t.Fatalf("%d units, %v", len(rep.Units), err)
	}
	s := model.Settlement{Unit: rep.Units[0], Verdict: model.VerdictCommit}
	for i := range n {
		m := broker.Outgoing{MessageID: fmt.Sprint("m", i)}
		if err := m.SetProperty("n", i); err != nil {
			f.t.Fatal(err)
		}
		s.Effects = append(s.Effects, model.Effect{Kind: model.EffectSendTo, Queue: queue, Message: m})
	}
	if _, err := r.Turn(f.t.Context(), model.TurnRequest{Settle: []model.Settlement{s}}); err != nil {
		f.t.Fatal(err)
	}
}

func TestResubmitIsRefusedWhileTheDestinationIsDisabled(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: in, forward_to: out}, {name: out}]")
	s.must("queue", "disable", "out")
	s.must("send", "in", "--body", "x")
	s.refused(3, words("deadletter resubmit in 1"), "parley queue enable out")
	s.refused(3, words("deadletter resubmit in --all --yes"), "parley queue enable out")
	s.must("queue", "enable", "out")
	s.must("deadletter", "resubmit", "in", "1")
}
