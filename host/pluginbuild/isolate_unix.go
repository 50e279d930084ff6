//go:build unix

package pluginbuild

import (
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
