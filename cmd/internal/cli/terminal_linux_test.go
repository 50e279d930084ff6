package cli

import (
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"parley/internal/testkit/tier"
)

// terminal opens a terminal: what is typed on person is read from program.
func terminal(t *testing.T) (person, program *os.File) {
	t.Helper()
	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = person.Close() })
	if err := unix.IoctlSetPointerInt(int(person.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(person.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	program, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = program.Close() })
	return person, program
}

// asked runs a command on a terminal, calls meanwhile once it has asked, and types the answer.
func (s cli) asked(meanwhile func(), answer string, args ...string) result {
	return s.asks(func(person *os.File, _ *os.Process) error {
		meanwhile()
		_, err := person.WriteString(answer + "\n")
		return err
	}, args...)
}

// asks runs a command on a terminal and calls react once it has asked.
func (s cli) asks(react func(person *os.File, program *os.Process) error, args ...string) result {
	s.t.Helper()
	person, program := terminal(s.t)
	cmd, out, errs := command(s.t, append(args, "--redis", s.redis, "--namespace", s.ns, "-o", "json")...)
	cmd.Stdin = program
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	await(s.t, errs, "Type yes to continue: ", ended)
	if err := react(person, cmd.Process); err != nil {
		s.t.Fatal(err)
	}
	return result{exitCode(s.t, <-ended), out.String(), errs.String()}
}

// TestWhatDestroysAsks: what comes while somebody is asked is not destroyed, and another answer than yes destroys nothing.
func TestWhatDestroysAsks(t *testing.T) {
	tier.NoRace(t)
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("send", "hooks", "--count", "3", "--body", "old")
	s.must("send", "hooks", "--delay", "2h", "--body", "old")
	s.must("send", "hooks", "--count", "2", "--body", "dead")
	late := func() {
		s.must("send", "hooks", "--body", "new")
		s.must("send", "hooks", "--delay", "1h", "--body", "new")
	}
	if r := s.asked(func() {}, "y", "queue", "purge", "hooks"); r.code != 1 || !contains(r.err, "deletes 6 messages of hooks", "It acts on namespace "+s.ns, "nothing was changed") {
		t.Errorf("answered y: exit %d, %q", r.code, r.err)
	}
	s.wantCount("hooks", "total", 6)
	if r := s.asked(late, "yes", "queue", "delete", "hooks"); r.code != 3 || !contains(r.err, "6 messages", "QueueInUse", "nothing was deleted") {
		t.Errorf("delete with messages on their way: exit %d, %q", r.code, r.err)
	}
	if r := s.asked(late, "yes", "queue", "purge", "hooks"); r.code != 0 || r.object(t)["purged"] != 8.0 {
		t.Errorf("purge: exit %d, %q, %q", r.code, r.out, r.err)
	}
	s.wantCount("hooks", "ready", 1)
	s.wantCount("hooks", "scheduled", 1)
	die := func() { s.must("receive", "hooks", "--settle", "dead-letter", "--reason", "R") }
	die()
	for _, command := range []string{"deadletter purge hooks", "queue purge hooks/$DeadLetterQueue"} {
		s.must("send", "hooks", "--body", "x")
		if r := s.asked(die, "yes", words(command)...); r.code != 0 || r.object(t)["purged"] != 1.0 {
			t.Errorf("%s: exit %d, %q, %q", command, r.code, r.out, r.err)
		}
		s.wantCount("hooks", "dead_letter", 1)
	}
	if r := s.asked(func() {}, "yes", "queue", "delete", "hooks"); r.code != 0 {
		t.Errorf("delete: exit %d, %q", r.code, r.err)
	}
	s.refused(4, []string{"queue", "show", "hooks"})
}

// TestSendOfNothingFromATerminal is refused with what to do, without a connection.
func TestSendOfNothingFromATerminal(t *testing.T) {
	t.Parallel()
	_, program := terminal(t)
	for _, args := range [][]string{{"send", "hooks"}, {"dialog", "send", "handle"}} {
		cmd, out, errs := command(t, append(args, "--redis", "redis://127.0.0.1:1")...)
		cmd.Stdin = program
		code := exitCode(t, cmd.Run())
		checkRefusal(t, result{code, out.String(), errs.String()}, 2, args, "there is no body", `--body ""`)
	}
}

// TestAQuestionCanBeInterrupted: the first Ctrl-C ends it, and nothing was done.
func TestAQuestionCanBeInterrupted(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("send", "hooks", "--body", "x")
	interrupt := func(_ *os.File, program *os.Process) error { return program.Signal(os.Interrupt) }
	if r := s.asks(interrupt, "queue", "purge", "hooks"); r.code == 0 {
		t.Errorf("it ended with 0: %s", r.out)
	}
	s.wantCount("hooks", "ready", 1)
}
