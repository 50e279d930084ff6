//go:build !linux

package guest

import (
	"os"
	"os/exec"
	"time"
)

// ownExecutable returns "" if it is unknown, and then no child starts.
func ownExecutable() string {
	path, _ := os.Executable()
	return path
}

// startAtLowPriority lowers the priority only on Linux.
func startAtLowPriority(cmd *exec.Cmd) error { return cmd.Start() }

// processUsage is known only on Linux. Elsewhere the estimate and the wall-clock limit bound a child.
func processUsage(int) (memory int64, cpuTime time.Duration) { return 0, 0 }
