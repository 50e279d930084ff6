//go:build unix

package diskcache

import (
	"errors"
	"os"
	"syscall"
)

// Lock returns a file that locks the folder until it is closed. Otherwise isBusy reports whether another try may succeed.
func Lock(folder string) (held *os.File, isBusy bool) {
	held, err := os.Open(folder)
	if err != nil {
		return nil, errors.Is(err, os.ErrNotExist)
	}
	if err = syscall.Flock(int(held.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err == nil {
		locked, _ := held.Stat()
		if current, _ := os.Stat(folder); os.SameFile(locked, current) { // unless the last holder has pruned it
			return held, false
		}
	}
	_ = held.Close() // nothing was written to it
	return nil, err == nil || errors.Is(err, syscall.EWOULDBLOCK)
}
