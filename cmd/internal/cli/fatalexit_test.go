package cli

import (
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"
)

// panicOnSignal makes the test binary panic on SIGUSR1 when it runs as the command.
const panicOnSignal = "PARLEY_TEST_PANIC_ON_SIGNAL"

func init() {
	if os.Getenv(panicOnSignal) == "" {
		return
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	go func() {
		<-signals
		panic("planted")
	}()
}

// TestACrashIsNoUsageError: Go exits with 2 by default, which the systemd unit does not restart.
func TestACrashIsNoUsageError(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	file := writeFile(t, "f.yaml", "queues: [{name: q}]\n")
	for sig, want := range map[syscall.Signal]string{syscall.SIGUSR1: "panic: planted", syscall.SIGABRT: "SIGABRT"} {
		cmd, out, errs := command(t, "serve", "-f", file, "--redis", s.redis, "--namespace", s.ns)
		cmd.Env, cmd.Dir = append(cmd.Env, panicOnSignal+"=1", "GOTRACEBACK="), t.TempDir()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		awaitReady(t, out, errs)
		if err := cmd.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait()
		if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGABRT {
			t.Errorf("%s: got %v, want death by SIGABRT", want, cmd.ProcessState)
		}
		if log := errs.String(); !strings.Contains(log, want) || !strings.Contains(log, "goroutine ") {
			t.Errorf("%s: no stack trace in %.500s", want, log)
		}
	}
}
