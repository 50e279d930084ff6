package cli

import (
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parley/cmd/internal/cli/term"
)

// TestProgressIsForWhatTakesLong: silence for two seconds, a line a second, and nothing is left of it.
func TestProgressIsForWhatTakesLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said []string
		say := func(line string) { said = append(said, line) }
		quick := term.NewProgress("sending", 10, say)
		time.Sleep(term.ProgressAfter - time.Millisecond)
		quick.End()
		time.Sleep(time.Minute)
		if len(said) > 0 {
			t.Errorf("what was quick said %q", said)
		}
		long := term.NewProgress("sending\x1b[2J", 10, say)
		long.Add(3)
		time.Sleep(term.ProgressAfter + term.ProgressEvery/2)
		long.Add(4)
		time.Sleep(term.ProgressEvery)
		long.End()
		time.Sleep(time.Minute)
		unknown := term.NewProgress("applying", 0, say)
		time.Sleep(term.ProgressAfter + term.ProgressEvery/2)
		unknown.End()
		want := []string{`sending\u001b[2J: 3 of 10 (2 s)`, `sending\u001b[2J: 7 of 10 (3 s)`, "", "applying (2 s)", ""}
		if !slices.Equal(said, want) {
			t.Errorf("said %q\nwant %q", said, want)
		}
	})
}

// TestProgressIsForPeople: a file, a pipe and a dumb terminal get none of it.
func TestProgressIsForPeople(t *testing.T) {
	_, program := terminal(t)
	file, err := os.Create(t.TempDir() + "/errors")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	t.Setenv("TERM", "xterm")
	on := (&app{stderr: program, getenv: os.Getenv}).deps().Out
	p := on.Progress("x", 1)
	if p == nil {
		t.Error("nothing is said on a terminal")
	}
	p.End()
	if in := (&app{stderr: file, getenv: os.Getenv}); in.deps().Out.Progress("x", 1) != nil {
		t.Error("it is written into a file")
	}
	t.Setenv("TERM", "dumb")
	if on.Progress("x", 1) != nil {
		t.Error("it is written to a dumb terminal")
	}
	var none *term.Progress
	none.Add(1)
	none.End()
}
