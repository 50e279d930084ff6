package pgtest

import (
	"os"
	"syscall"
)

// processAttributes make a server end with the tests, even if they are killed.
func processAttributes() *syscall.SysProcAttr {
	attributes := &syscall.SysProcAttr{Pdeathsig: syscall.SIGQUIT, Setpgid: true}
	if os.Geteuid() == 0 {
		attributes.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	return attributes
}

func freeze(p *os.Process) { _ = p.Signal(syscall.SIGSTOP) }
