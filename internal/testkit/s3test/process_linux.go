package s3test

import "syscall"

// processAttributes make the server end with the tests, even if they are killed.
func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
