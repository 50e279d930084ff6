// Package cgroup reads the memory limit of a container or systemd service.
package cgroup

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Memory returns the lowest memory limit of this process's cgroup and its ancestors, and how much of it is in use. The page cache does not
// count as used, because the kernel reclaims it. Both are 0 without a limit. root is the root of the file system.
func Memory(root fs.FS) (limit, used int64) {
	const unlimited = 1 << 62 // cgroup v1 has a number above this for no limit
	limit = unlimited
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // only Linux has it
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		mount, file, counters := "sys/fs/cgroup", "memory.max", []string{"anon", "shmem"}
		if slices.Contains(strings.Split(controllers, ","), "memory") {
			mount, file, counters = "sys/fs/cgroup/memory", "memory.limit_in_bytes", []string{"total_rss", "total_shmem"}
		} else if controllers != "" {
			continue
		}
		for dir := path.Join(mount, path.Clean("/"+group)); strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
			text, _ := fs.ReadFile(root, path.Join(dir, file)) // a container may have only its own group, at the mount point
			own, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
			if err == nil && own < limit {
				limit, used = own, sumOfCounters(root, dir, counters)
			}
		}
	}
	if limit == unlimited {
		return 0, 0
	}
	return limit, used
}

// sumOfCounters adds up lines of a group's memory.stat. One that is missing counts as 0.
func sumOfCounters(root fs.FS, dir string, names []string) (sum int64) {
	text, _ := fs.ReadFile(root, path.Join(dir, "memory.stat"))
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if slices.Contains(names, name) {
			bytes, _ := strconv.ParseInt(value, 10, 64)
			sum += bytes
		}
	}
	return sum
}
