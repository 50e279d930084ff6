//go:build unix

package devstore

import (
	"errors"
	"os"
	"syscall"
)

func lock(file *os.File) error {
	err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return errors.New("another parley dev, or the server that it started, is using this folder; stop it, or choose another folder")
	}
	return err
}

// processAttributes keeps Ctrl-C from the server, which the host needs while it drains.
func processAttributes() *syscall.SysProcAttr {
	attributes := &syscall.SysProcAttr{Setpgid: true}
	stopWithParent(attributes)
	return attributes
}
