//go:build !(linux || darwin || freebsd || netbsd || openbsd)

package server

import "syscall"

// ended cannot check the socket on this platform, so the next call finds out.
func ended(syscall.Conn) bool { return false }
