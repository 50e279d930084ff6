package guest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// childNiceness gives a compiler thread a third of the weight of a host's thread. With much less, a deploy to a busy host would never finish.
const childNiceness = 5

// ownExecutable is the running program, even after an upgrade has replaced its file.
func ownExecutable() string { return "/proc/self/exe" }

// startAtLowPriority also makes the child the OOM killer's first choice. A sandbox may forbid either, which does no harm.
func startAtLowPriority(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // priorities belong to threads, and only a group addresses all of them
	if err := cmd.Start(); err != nil {
		return err
	}
	if priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, 0); err == nil {
		ownNiceness := 20 - priority
		_ = syscall.Setpriority(syscall.PRIO_PGRP, cmd.Process.Pid, ownNiceness+childNiceness)
	}
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", cmd.Process.Pid), []byte("1000"), 0)
	return nil
}

// processUsage returns the resident memory and the CPU time of a process, or zeroes once it is gone.
func processUsage(pid int) (memory int64, cpuTime time.Duration) {
	const userTicks, systemTicks, residentPages = 11, 12, 21 // fields after the command name; see proc_pid_stat(5)
	const tick = 10 * time.Millisecond
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) <= residentPages {
		return 0, 0
	}
	number := func(field int) int64 {
		n, _ := strconv.ParseInt(fields[field], 10, 64)
		return n
	}
	return number(residentPages) * int64(os.Getpagesize()), time.Duration(number(userTicks)+number(systemTicks)) * tick
}
