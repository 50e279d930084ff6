package server

import "syscall"

// machineMemory returns the bytes of physical memory, or 0. The systemd unit hides /proc/meminfo.
func machineMemory() int64 {
	var info syscall.Sysinfo_t
	if syscall.Sysinfo(&info) != nil {
		return 0
	}
	return int64(info.Totalram) * int64(info.Unit)
}
