package workflow

// sharesFirstKey reports whether the first two calls of a name are in different branches, either of which could have got the first one's key.
// That cannot be prevented: when "check a" ends and "charge" begins, the journal is the same as that of a pool which takes its next item,
// and there the key must not depend on which call ended. Only the second call shows the difference.
func (j *Journal) sharesFirstKey(first, second int) bool {
	a, b := &j.commands[first-1].identity, &j.commands[second-1].identity
	if k := j.command(first).kind; !a.isRacing || a.after == b.after || k.isWait() || k == kindChanged {
		return false
	}
	ancestor := b.after
	for ancestor > first {
		ancestor = j.commands[ancestor-1].identity.after
	}
	return ancestor != first
}

// warnOfSharedName warns once per queue, since all its jobs probably run the same code.
func (d *delivery) warnOfSharedName() {
	j, e := d.journal, d.engine
	if j.keys.sharedBy <= j.storedCommands || e.Warn == nil {
		return
	}
	if _, hasWarned := e.warned.LoadOrStore(d.Queue, true); !hasWarned {
		e.Warn("parallel branches of a workflow share a name, so after Redis loses writes one can get the other's idempotency key; "+
			"put the id of the branch's item into the name", "queue", d.Queue, "job", j.jobID, "call", j.command(j.keys.sharedBy).String())
	}
}
