//go:build linux || darwin

package guest

import (
	"sync/atomic"
	"syscall"
)

// mappings counts the results of mmap that are not released.
var mappings atomic.Int64

func mmap(fd, size, protection, flags int) ([]byte, error) {
	b, err := syscall.Mmap(fd, 0, size, protection, flags)
	if err == nil {
		mappings.Add(1)
	}
	return b, err
}

// reserve maps size bytes of zeroes that cost nothing until they are touched. ok is false when the system refuses.
func reserve(size uint64) (b []byte, ok bool) {
	if size == 0 {
		return nil, false
	}
	b, err := mmap(-1, int(size), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE|syscall.MAP_NORESERVE)
	return b, err == nil
}

func release(b []byte) {
	_ = syscall.Munmap(b) // fails only for what was not mapped
	mappings.Add(-1)
}
