//go:build !linux

package s3test

import "syscall"

func processAttributes() *syscall.SysProcAttr { return nil }
