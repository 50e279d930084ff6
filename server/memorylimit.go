package server

import (
	"io/fs"
	"log/slog"

	"parley/host/config"
	"parley/host/guest"
	"parley/internal/cgroup"
)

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
