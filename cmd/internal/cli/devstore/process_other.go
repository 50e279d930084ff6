//go:build !unix

package devstore

import (
	"errors"
	"os"
	"syscall"
)

func lock(*os.File) error {
	return errors.New("this needs Linux or macOS; on Windows, run parley dev in WSL")
}

func processAttributes() *syscall.SysProcAttr { return nil }
