package workflow

import (
	"cmp"
	"slices"
	"strconv"

	"parley/broker"
)

func stampText(stamp uint64) string {
	if stamp == 0 {
		return ""
	}
	return strconv.FormatUint(stamp, 36)
}

// seenAt returns the page end with that stamp, which is zero for the stamp of another history.
func (j *Journal) seenAt(text string) pageEnd {
	stamp, _ := strconv.ParseUint(text, 36, 64) // a malformed one matches no page
	for _, end := range slices.Backward(j.pageEnds) {
		if end.stamp == stamp {
			return end
		}
	}
	return pageEnd{}
}

// taskSince returns the events after a stamp, without the outcome of the step fed, which the function has already.
func (j *Journal) taskSince(stamp string, fed int) Task {
	seen := j.seenAt(stamp)
	task := Task{Since: stampText(seen.stamp), Stamp: stampText(j.stamp)}
	calls := seen.commands
	for i := seen.entries; i < len(j.entries) && (j.end == 0 || i <= j.end); i++ {
		e := &j.entries[i]
		event := TaskEvent{Call: e.command, Time: e.at}
		switch {
		case e.kind == kindStart:
			event.Type, event.Seed, event.Data = "start", e.text, string(e.data)
			if e.number == textInput {
				event.Data = string(typedResult(&entry{name: textResult}, e.data))
			}
		case e.kind.isCommand():
			calls++
			event = TaskEvent{Type: "call", Call: calls, Kind: kindNames[e.kind], Name: e.name, Queue: e.text}
			if e.kind == kindStep || e.kind == kindUndo {
				event.Data = string(e.data) // the worker's fingerprint of what the step captures
			}
		case e.kind == kindResolved && e.command != fed:
			event.Type, event.Data = "resolved", string(typedResult(e, j.result(e)))
		case e.kind == kindRejected:
			event.Type, event.Reason, event.Data, event.Cause = "rejected", e.text, string(e.data), e.name
		default:
			continue
		}
		task.Events = append(task.Events, event)
	}
	return task
}

func (j *Journal) messageType() string {
	messageType, _ := j.splitStart()
	return cmp.Or(messageType, broker.TypeDefault)
}
