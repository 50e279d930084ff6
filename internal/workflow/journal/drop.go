package journal

// FixedCommands returns how many leading commands a move to another version must keep. The rest have no outcome, and have started no child.
func (j *Journal) FixedCommands() int {
	n := len(j.Commands)
	for j.End == 0 && n > 0 && j.IsOpen(n) && j.Command(n).Kind != KindChild {
		n--
	}
	return n
}

// FirstCommands returns a copy of j with only its first count commands, which must include its FixedCommands. They keep their numbers and
// keys, and all signals stay. The copy counts as stored but has no pages, so its commit needs ForgetPages.
func (j *Journal) FirstCommands(count int) *Journal {
	next, newIndex := New(j.JobID), make([]int, len(j.Entries))
	for i, e := range j.Entries {
		if isDropped := e.Kind.IsCommand() && len(next.Commands) == count || e.Command > count; isDropped {
			continue
		}
		if e.Kind == KindResolved && j.Command(e.Command).Kind == KindAwait {
			e.Number = int64(newIndex[e.SignalIndex()])
		}
		newIndex[i] = len(next.Entries)
		next.Add(e)
	}
	next.Stored, next.StoredCommands, next.Head = len(next.Entries), count, j.Head
	return next
}
