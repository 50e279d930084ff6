package workflow

import (
	"encoding/json"
	"strconv"
	"unicode/utf8"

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
			event = TaskEvent{Type: "call", Call: calls, Kind: journal.KindNames[e.IssuedKind()], Name: e.Name, Queue: e.Queue(), Data: j.fingerprint(i)}
			if dialog := j.Dialog(e.Name); dialog != nil && dialog.First == calls {
				event.Service, event.Contract = dialog.Service, dialog.Contract
			}
		case e.Kind == journal.KindResolved && e.Command != fed:
			event.Type, event.Data = "resolved", string(journal.TypedResult(e, j.Result(e)))
		case e.Kind == journal.KindRejected:
			event.Type, event.Reason, event.Data, event.Cause = "rejected", e.Rejection(), string(e.Data), e.Name
		default:
			continue
		}
		if hasValue := e.Kind == journal.KindStart || e.Kind == journal.KindResolved; hasValue && !utf8.ValidString(event.Data) {
			event.DataBase64 = []byte(event.Data) // Data stays, since its absence means no value
		}
		task.Events = append(task.Events, event)
	}
	return task
}

// fingerprint returns a worker's checksum of what the step at an entry captures, or of that child's input. It is "" for other calls.
func (j *liveJournal) fingerprint(index int) string {
	call := &j.Entries[index]
	if call.Kind == journal.KindStep && !call.IsDialog() || call.Kind == journal.KindUndo {
		return string(call.Data)
	}
	if call.Kind != journal.KindChild || index+1 == len(j.Entries) {
		return ""
	}
	var o childOptions
	if next := &j.Entries[index+1]; next.Kind == journal.KindSignal && next.Name == "" { // the child's options
		_ = json.Unmarshal(next.Data, &o) // record wrote it
	}
	return o.Fingerprint
}
