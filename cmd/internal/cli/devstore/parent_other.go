//go:build unix && !linux

package devstore

import "syscall"

// Only Linux can stop the server when dev is killed. Elsewhere the next start reports it.
func stopWithParent(*syscall.SysProcAttr) {}
