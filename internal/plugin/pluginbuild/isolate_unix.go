//go:build unix

package pluginbuild

import (
	"fmt"
	"os/exec"
	"syscall"
	"time"
)

// runWithChildren runs cmd, and then ends the processes that it has started. A busy bundler would not notice that its parent is gone.
func runWithChildren(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second
	if err := cmd.Start(); err != nil {
		return err
	}
	err := cmd.Wait()
	_ = cmd.Cancel() // usually none is left
	if err == exec.ErrWaitDelay {
		return nil // cmd has succeeded, and only a child was slow to close its output
	}
	return err
}

// runWithMemoryLimit is runWithChildren with a limit in bytes for each process. Only a shell can set that between fork and exec. If ulimit
// fails, a lower limit is in force already.
func runWithMemoryLimit(cmd *exec.Cmd, bytes int) error {
	script := fmt.Sprintf(`ulimit -d %d 2>/dev/null; exec "$@"`, bytes>>10)
	cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", script, "sh", cmd.Path}, cmd.Args[1:]...)
	return runWithChildren(cmd)
}
