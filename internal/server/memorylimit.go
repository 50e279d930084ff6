package server

import (
	"cmp"
	"io/fs"
	"log/slog"

	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/system/cgroup"
)

const (
	// machinePercent is the part of the machine's memory that a host without a limit may use.
	machinePercent = 75
	// assumedMemory is that of a machine that does not report it.
	assumedMemory = 8 << 30
)

// newBudget returns the host's memory budget. There always is one.
func newBudget(stated *config.Size, root fs.FS, log *slog.Logger) *guest.Budget {
	chosen := memoryBudget(stated, root, log)
	share := cmp.Or(machineMemory(), assumedMemory) / 100 * machinePercent
	b := guest.NewBudget(cmp.Or(chosen, share))
	b.Log, b.IsDefault = log, chosen == 0
	return b
}

// memoryBudget returns host.memory_budget, or else the container's limit, or else 0. A stated budget may exceed the limit,
// because it counts the pages that instances share once for each.
func memoryBudget(stated *config.Size, root fs.FS, log *slog.Logger) int64 {
	limit, _ := cgroup.Memory(root)
	switch {
	case stated == nil && limit == 0:
		return 0
	case stated == nil:
		return max(limit, guest.MinBudget)
	case limit > 0 && int64(*stated) > limit:
		log.Warn("host.memory_budget exceeds the container's memory limit, so the host may be OOM-killed; lower or remove it",
			slog.String("limit", config.Size(limit).String()))
	}
	return int64(*stated)
}
