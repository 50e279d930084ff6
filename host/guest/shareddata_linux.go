package guest

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// maxSharing is the number of mappings beyond which new instances get a copy of the data. A file mapping splits a reservation into three
// for the kernel, and the Go runtime crashes if the process reaches vm.max_map_count, by default 65,530.
const maxSharing = 10_000

// sealedFile returns an in-memory file that cannot be changed, and a read-only mapping of it.
func sealedFile(content []byte) (file *os.File, mapped []byte, err error) {
	const name = "parley-data"
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING)
	if err != nil {
		return nil, nil, err
	}
	file = os.NewFile(uintptr(fd), name)
	if _, err = file.Write(content); err == nil {
		_, err = unix.FcntlInt(uintptr(fd), unix.F_ADD_SEALS, unix.F_SEAL_WRITE|unix.F_SEAL_SHRINK|unix.F_SEAL_GROW|unix.F_SEAL_SEAL)
	}
	if err == nil {
		mapped, err = mmap(fd, len(content), unix.PROT_READ, unix.MAP_PRIVATE)
	}
	if err != nil {
		_ = file.Close()
		return nil, nil, err
	}
	return file, mapped, nil
}

// mapPrivate replaces part of a reservation with a copy-on-write mapping of file, and reports whether it did.
func mapPrivate(file *os.File, part []byte) bool {
	if mappings.Load() > maxSharing {
		return false
	}
	_, err := unix.MmapPtr(int(file.Fd()), 0, unsafe.Pointer(&part[0]), uintptr(len(part)), unix.PROT_READ|unix.PROT_WRITE,
		unix.MAP_PRIVATE|unix.MAP_FIXED|unix.MAP_NORESERVE)
	return err == nil
}
