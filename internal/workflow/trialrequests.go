package workflow

import (
	"context"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/workflow/journal"
)

// A service that handles a request without a reply does not wake the workflow. So in a trial, a workflow with an unhandled request wakes
// itself to check again, after minRecheck and then at doubling intervals.
const minRecheck = 2 * time.Second

// maxSampledDialogs bounds the conversations that are read for the standing of a workflow.
const maxSampledDialogs = 8

// requestsStanding is Waiting if the services of a resting workflow have handled all that it has sent.
func (d *delivery) requestsStanding(ctx context.Context, j *journal.Journal) Standing {
	for _, dialog := range unansweredDialogs(j) {
		standing := Undecided
		if isCommitted := j.Stored == len(j.Entries); isCommitted {
			standing = d.requestStanding(ctx, dialog)
		}
		if standing != Waiting {
			silence := d.now() - j.Entries[len(j.Entries)-1].At
			d.recheckAt = d.now() + min(max(silence, minRecheck.Milliseconds()), maxRepeat.Milliseconds())
			return standing
		}
	}
	return Waiting
}

// unansweredDialogs returns a sample of the open dialogs on which the workflow awaits a reply, or has sent last.
func unansweredDialogs(j *journal.Journal) (dialogs []*journal.Dialog) {
	if len(j.OpenDialogs) == 0 {
		return nil
	}
	isUnanswered := map[string]bool{}
	for i := range j.Entries {
		if e := &j.Entries[i]; e.IsDialog() && e.Kind != journal.KindAwait {
			isUnanswered[e.Name] = e.Kind == journal.KindStep
		}
	}
	for _, n := range j.Waits {
		isUnanswered[j.Command(n).Name] = true
	}
	dialogs = slices.DeleteFunc(slices.Clone(j.OpenDialogs), func(dialog *journal.Dialog) bool { return !isUnanswered[dialog.Name] })
	return dialogs[:min(len(dialogs), maxSampledDialogs)]
}

func (d *delivery) requestStanding(ctx context.Context, dialog *journal.Dialog) Standing {
	store, hasDialogs := d.engine.Store.(broker.DialogInspector)
	if !hasDialogs {
		return Undecided
	}
	sides, err := store.InspectDialog(ctx, dialog.ID, 0)
	if err != nil {
		return Undecided
	}
	own, service := sides[0], broker.DialogSide{}
	hasArrived := len(sides) > 1
	if hasArrived {
		service = sides[1]
	}
	var obstacle string
	switch {
	case service.Waiting > 0 && !service.QueueStatus.CanReceive():
		obstacle = fmt.Sprintf("its queue %s is %s", service.Queue, service.QueueStatus)
	case len(service.ParkedBy) > 0:
		obstacle = "it is parked behind a dead letter of queue " + service.Queue
	case service.Skipped > 0:
		obstacle = "it was purged, lost or dead-lettered on queue " + service.Queue
	case own.TransmitStatus != "":
		obstacle = own.TransmitStatus
	case !hasArrived || own.InTransmission+service.Waiting+service.InTransmission > 0:
		return Undecided
	default:
		return Waiting
	}
	if stable, _ := d.Code.Current(d.digest); d.digest != stable {
		d.report.BlockedRequest = fmt.Sprintf("service %s has not handled a request: %s (see parley dialog show %s)", dialog.Service, obstacle, dialog.ID)
	}
	return Retrying
}
