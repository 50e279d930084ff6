package pages

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// patience is how long a page may take; one takes seconds on a quiet machine.
const patience = 5 * time.Minute

// setup makes the session that of a reader who has just Parley and the Redis that everybody expects. What would change the machine
// is only checked. In a clone Go works in the tree itself: what it has compiled there once it need not compile again.
const setup = `
redis-cli() { command redis-cli -u "${PARLEY_REDIS:-$default_redis}" "$@"; }
go() { if [[ -f go.mod && ! -L go.mod || ${!#} = *.go ]]; then command go "$@"; else command go "$1" -C "$PARLEY_TREE" "${@:2}"; fi; }
default_redis=$PARLEY_REDIS
unset() { builtin unset "$@"; export PARLEY_REDIS="${PARLEY_REDIS:-$default_redis}"; }
make() { command make -C "$PARLEY_TREE" --dry-run "$@" >/dev/null; }
trap '[[ $BASH_COMMAND = ". /"* ]] || failed="$failed$BASH_COMMAND
"' ERR
`

// shell is the one session of a page.
type shell struct {
	files string // folder of what runs and what it prints
	steps int
	in    io.Writer
	ends  *bufio.Reader
}

func startShell(t *testing.T, dir string, timeout time.Duration, env ...string) *shell {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	cmd := exec.CommandContext(ctx, "bash", "--norc", "--noprofile")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Cancel() // with all that the page has left running
		_ = cmd.Wait()
		cancel()
	})
	s := &shell{files: t.TempDir(), in: in, ends: bufio.NewReader(out)}
	_, _ = io.WriteString(in, setup)
	return s
}

// run has the session run a text. It returns the file of what that prints, to which what runs in the background may add, and the
// commands in it that failed.
func (s *shell) run(t *testing.T, text string) (printed, failed string) {
	t.Helper()
	s.steps++
	file := filepath.Join(s.files, fmt.Sprintf("%d.sh", s.steps))
	if err := os.WriteFile(file, []byte(text+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	printed = file + ".out"
	fmt.Fprintf(s.in, "failed=; . %s </dev/null >%s 2>&1; printf '%%s\\0' \"$failed\"\n", file, printed)
	failed, err := s.ends.ReadString(0)
	if err != nil {
		t.Fatalf("the session ended, or timed out, in\n%s\n%s", text, read(t, printed))
	}
	return printed, strings.TrimRight(failed, "\n\x00")
}

// dir returns the session's working directory.
func (s *shell) dir(t *testing.T) string {
	t.Helper()
	printed, _ := s.run(t, "pwd")
	return strings.TrimSpace(read(t, printed))
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
