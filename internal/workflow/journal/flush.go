package journal

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/internal/model"
	"parley/sdk/abi"
)

// A flush is a wait on a dialog that takes no reply. SDKs make one before a dialog ends without an error, so that a send which the service
// fails still fails the workflow. It is stored as a wait that has already timed out.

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

// shortIDLength is how much of a conversation's id names it in a position; see request_flushes in job/jobdialog.lua.
const shortIDLength = 12

// AskForFlushes returns the value of Position.Flushes, and notes that those dialogs' services have been asked.
func (j *Journal) AskForFlushes() string {
	var ids []string
	dialogs, _ := j.Flushing()
	for _, dialog := range dialogs {
		if !dialog.IsAsked {
			dialog.IsAsked, ids = true, append(ids, dialog.ID[max(len(dialog.ID)-shortIDLength, 0):])
		}
	}
	return strings.Join(ids, "x")
}

// mailHandled is the kind of mail with which a service answers. It has the dialog's name, and the number of handled messages.
const mailHandled = "handled"

func (j *Journal) noteHandled(m *model.JobMail) {
	if dialog := j.dialogs[m.Name]; dialog != nil {
		handled, _ := strconv.Atoi(string(m.Data)) // a damaged one leaves it to the poll
		dialog.IsHandled = dialog.IsHandled || handled >= dialog.sent
	}
}

// firstUnhandled returns the number, from 1, of the first send that the service had not handled when it sent the last reply, which has that key.
// It is 0 if there is none, or the key has no count.
func (d *Dialog) firstUnhandled(key string) int {
	_, count, _ := strings.Cut(key, ".last.")
	if handled, err := strconv.Atoi(count); err == nil && handled < d.sent {
		return handled + 1
	}
	return 0
}

// checkedReply returns the data of a signal. It turns a service's EndDialog into an Error if that has crossed or overtaken a send.
func (j *Journal) checkedReply(m *model.JobMail) []byte {
	dialog := j.dialogs[m.Name]
	if dialog == nil || dialog.firstUnhandled(m.ID) == 0 {
		return m.Data
	}
	if reply, _ := abi.DecodeReply(m.Data); reply.Kind != abi.ReplyEnd {
		return m.Data
	}
	return ErrorReply(codeUnhandled, fmt.Sprintf("service %s has ended the dialog without handling send %d of %d", dialog.Service, dialog.firstUnhandled(m.ID), dialog.sent))
}
