package workflow

import (
	"context"
	"time"

	"parley/broker"
	"parley/internal/workflow/journal"
)

// A service that handles a message without a reply does not wake the workflow. So a flush (journal/flush.go) polls, at intervals that
// grow with its age.
const (
	minFlushPoll = 50 * time.Millisecond
	maxFlushPoll = time.Minute
)

// dialogStore is a Store that can read both sides of a workflow's dialog, its own first.
type dialogStore interface {
	InspectWorkflowDialog(ctx context.Context, queue, conversationID string) ([]broker.DialogSide, error)
}

// pollFlushes marks the dialogs whose services have handled all that was sent. In a plugin test they always have.
func (d *delivery) pollFlushes(ctx context.Context) {
	dialogs, _ := d.journal.Flushing()
	store, hasDialogs := d.engine.Store.(dialogStore)
	for _, dialog := range dialogs {
		if dialog.IsHandled = d.engine.Test != nil || !hasDialogs; dialog.IsHandled {
			continue
		}
		sides, err := store.InspectWorkflowDialog(ctx, d.Queue, dialog.ID)
		if dialog.IsHandled = err == nil && hasNothingToHandle(sides); !dialog.IsHandled {
			return // the function awaits them all
		}
	}
}

// hasNothingToHandle is false for a side that has ended or failed, because the workflow is about to hear of that.
func hasNothingToHandle(sides []broker.DialogSide) bool {
	for i := range sides {
		side := &sides[i]
		if side.State != broker.StateConversing || side.InTransmission+side.Waiting > 0 || len(side.ParkedBy) > 0 {
			return false
		}
	}
	return true
}

// nextFlushPoll returns when pollFlushes is due, or 0.
func (d *delivery) nextFlushPoll() int64 {
	dialogs, since := d.journal.Flushing()
	switch {
	case len(dialogs) == 0:
		return 0
	case d.engine.Test != nil:
		return journal.AtOnce
	}
	return d.now() + min(max((d.now()-since)/2, minFlushPoll.Milliseconds()), maxFlushPoll.Milliseconds())
}
