package server

import (
	"net"
	"syscall"
)

// tlsSocket lets go-redis check a TLS connection before reuse. It cannot inspect the encrypted socket itself, and would notice a dead connection only when
// a call fails. After a server restart, that would be more failures than a call has retries.
type tlsSocket struct{ below syscall.Conn }

// socketOf is the socket of a connection, nil when it has none.
func socketOf(nc net.Conn) syscall.Conn {
	if sys, ok := nc.(syscall.Conn); ok {
		return sys
	}
	if over, ok := nc.(interface{ NetConn() net.Conn }); ok {
		if sys, ok := over.NetConn().(syscall.Conn); ok {
			return tlsSocket{sys}
		}
	}
	return nil
}

// SyscallConn implements syscall.Conn.
func (s tlsSocket) SyscallConn() (syscall.RawConn, error) {
	if ended(s.below) {
		return nil, errStale
	}
	return nothingWaits{}, nil
}

// nothingWaits is a no-op syscall.RawConn, for a socket that was already checked.
type nothingWaits struct{}

// Control implements syscall.RawConn.
func (nothingWaits) Control(func(uintptr)) error { return nil }

// Read implements syscall.RawConn.
func (nothingWaits) Read(func(uintptr) bool) error { return nil }

// Write implements syscall.RawConn.
func (nothingWaits) Write(func(uintptr) bool) error { return nil }
