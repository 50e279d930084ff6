package console

import "parley/api"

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
