package journal

import (
	"slices"

	"parley/sdk/abi"
)

// A flush is a wait on a dialog that takes no reply. SDKs make one before a dialog ends without an error, so that a send which the service
// fails still fails the workflow. It is stored as a wait that has already timed out, which is all that an older host makes of it.

// IsFlush reports whether e is the command of a flush.
func (e *Entry) IsFlush() bool {
	return e.Kind == KindAwait && string(e.Data) == abi.DialogFlush && e.IsDialog()
}

// isFlushed reports whether the flush of that dialog is over.
func (j *Journal) isFlushed(name string) bool {
	dialog := j.dialogs[name]
	return !j.hasOpenStep(dialog) && (dialog.Last != 0 || dialog.isUnheard || dialog.IsHandled)
}

func (j *Journal) hasOpenStep(dialog *Dialog) bool {
	return slices.ContainsFunc(j.Steps, func(n int) bool { return j.Command(n).Name == dialog.Name })
}

// Flushing returns the dialogs whose flush awaits their service, and when the last of those began.
func (j *Journal) Flushing() (dialogs []*Dialog, since int64) {
	if len(j.OpenDialogs) == 0 || j.End != 0 {
		return nil, 0
	}
	for _, n := range j.Waits {
		if wait := j.Command(n); wait.IsFlush() && !j.isFlushed(wait.Name) && !j.hasOpenStep(j.dialogs[wait.Name]) {
			dialogs, since = append(dialogs, j.dialogs[wait.Name]), wait.At
		}
	}
	return dialogs, since
}
