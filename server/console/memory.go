package console

import (
	"context"
	"time"

	"parley/api"
)

type memoryPage struct {
	api.MemoryUsage
	Pager   pager
	Partial *problem // why some figures are missing
}

// showMemory does not update by itself, because each view samples every queue.
func showMemory(v *visit) error {
	usage, err := v.admin.MemoryUsage(v.ctx)
	if err != nil && len(usage.Queues) == 0 {
		return err
	}
	p := memoryPage{MemoryUsage: usage}
	if err != nil {
		p.Partial = newProblem(err)
	}
	p.Queues, p.Pager = paginate(v, p.Queues)
	return v.render("memory", "memory", "Memory", p)
}

// memoryTimeout keeps a Cluster's dead master from delaying the overview.
const memoryTimeout = 500 * time.Millisecond

// memoryWarnings returns the servers that are nearly full. A scoped user sees that only as the health of queues.
func (v *visit) memoryWarnings() (nearlyFull []api.ServerMemory) {
	ctx, cancel := context.WithTimeout(v.ctx, memoryTimeout)
	defer cancel()
	servers, _ := v.admin.ServerMemory(ctx) // the table of queues reports an unreachable server
	for _, s := range servers {
		if s.Warning != "" {
			nearlyFull = append(nearlyFull, s)
		}
	}
	return nearlyFull
}
