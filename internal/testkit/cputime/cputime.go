//go:build unix

// Package cputime measures the CPU time of the process. A test can bound it, because unlike wall-clock time it does not grow on a busy
// machine. Such a test must not be parallel.
package cputime

import (
	"syscall"
	"testing"
	"time"
)

// Of returns the CPU time that the whole process used while work ran.
func Of(t testing.TB, work func()) time.Duration {
	t.Helper()
	before := Used(t)
	work()
	return Used(t) - before
}

// Used returns the CPU time that the process has used so far.
func Used(t testing.TB) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
