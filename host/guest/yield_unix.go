//go:build unix

package guest

import (
	"cmp"
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// yield lets other goroutines run, including those whose network reads have become ready.
//
// runtime.Gosched alone does not: the scheduler finds the guest runnable again before it polls the network. So unless a processor is reserved, the guest
// parks on a pipe that it has just made readable, and only a poll can wake it.
func yield() {
	if reserved.Load() == 0 {
		if p := yieldPipe(); p != nil && p.park() == nil {
			return
		}
	}
	runtime.Gosched()
}

type selfPipe struct {
	r syscall.RawConn
	w *os.File
}

// yieldPipe is nil if no pollable pipe could be made.
var yieldPipe = sync.OnceValue(func() *selfPipe {
	r, w, err := os.Pipe()
	if err != nil {
		return nil
	}
	raw, err := r.SyscallConn()
	if err != nil || r.SetReadDeadline(time.Time{}) != nil {
		_, _ = r.Close(), w.Close()
		return nil
	}
	return &selfPipe{raw, w}
})

// park blocks until the network poller has run. RawConn serializes concurrent callers.
func (p *selfPipe) park() error {
	var token [1]byte
	var failed error
	written := false
	err := p.r.Read(func(fd uintptr) (done bool) {
		if written {
			_, failed = syscall.Read(int(fd), token[:])
			return true
		}
		_, failed = p.w.Write(token[:])
		written = true
		return failed != nil
	})
	return cmp.Or(err, failed)
}
