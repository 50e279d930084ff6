package server

import (
	"encoding/binary"
	"syscall"
)

// machineMemory returns the bytes of physical memory, or 0.
func machineMemory() int64 {
	value, _ := syscall.Sysctl("hw.memsize")
	var number [8]byte // Sysctl takes it for a string, and drops its last zero
	copy(number[:], value)
	return int64(binary.LittleEndian.Uint64(number[:]))
}
