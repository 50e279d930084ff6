package workflow

import (
	"strconv"

	"parley/internal/workflow/journal"
)

func stampText(stamp uint64) string {
	if stamp == 0 {
		return ""
	}
	return strconv.FormatUint(stamp, 36)
}

// taskSince returns the events after a stamp, without the outcome of the step fed, which the function has already.
func (j *liveJournal) taskSince(stamp string, fed int) Task {
	seen := j.SeenAt(stamp)
	task := Task{Since: stampText(seen.Stamp), Stamp: stampText(j.Stamp)}
	calls := seen.Commands
	for i := seen.Entries; i < len(j.Entries) && (j.End == 0 || i <= j.End); i++ {
		e := &j.Entries[i]
		event := TaskEvent{Call: e.Command, Time: e.At}
		switch {
		case e.Kind == journal.KindStart:
			event.Type, event.Seed, event.Data = "start", e.KeySeed(), string(e.Data)
			if e.HasTextInput() {
				event.Data = string(journal.TypedResult(&journal.Entry{Name: journal.TextResult}, e.Data))
			}
		case e.Kind.IsCommand():
			calls++
			event = TaskEvent{Type: "call", Call: calls, Kind: journal.KindNames[e.Kind], Name: e.Name, Queue: e.Queue()}
			if e.Kind == journal.KindStep || e.Kind == journal.KindUndo {
				event.Data = string(e.Data) // the worker's fingerprint of what the step captures
			}
		case e.Kind == journal.KindResolved && e.Command != fed:
			event.Type, event.Data = "resolved", string(journal.TypedResult(e, j.Result(e)))
		case e.Kind == journal.KindRejected:
			event.Type, event.Reason, event.Data, event.Cause = "rejected", e.Rejection(), string(e.Data), e.Name
		default:
			continue
		}
		task.Events = append(task.Events, event)
	}
	return task
}
