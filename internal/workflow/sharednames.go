package workflow

// warnOfSharedName warns once per queue, since all its jobs probably run the same code.
func (d *delivery) warnOfSharedName() {
	j, e := d.journal, d.engine
	call := j.NewSharedName()
	if call == nil || e.Warn == nil {
		return
	}
	if _, hasWarned := e.warned.LoadOrStore(d.Queue, true); !hasWarned {
		e.Warn("parallel branches of a workflow share a name, so after Redis loses writes one can get the other's idempotency key; "+
			"put the id of the branch's item into the name", "queue", d.Queue, "job", j.JobID, "call", call.String())
	}
}
