//go:build !linux

package pgtest

import (
	"os"
	"syscall"
)

func processAttributes() *syscall.SysProcAttr { return nil }

func freeze(*os.Process) {}
