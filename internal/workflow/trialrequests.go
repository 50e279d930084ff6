package workflow

import (
	"context"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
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
	sides, err := d.engine.Store.InspectWorkflowDialog(ctx, d.Queue, dialog.ID)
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
	if sender := poisonSender(ctx, d.engine.Store, dialog.Service); sender.Version == d.Trial.Canary {
		d.Trial.Pause(dialog.Service)
		if sender.UID != d.job { // one request is one piece of evidence, however many jobs it blocks
			return Undecided
		}
	}
	if d.digest == d.Trial.Canary {
		d.report.BlockedRequest = fmt.Sprintf("service %s has not handled a request: %s (see %s)", dialog.Service, obstacle, english.Command("dialog show %s", dialog.ID))
	}
	return Retrying
}

// PoisonTracer finds the job whose request has turned a service's queue OFF.
type PoisonTracer interface {
	JobStore
	model.DialogInspector
	model.Peeker
	// ServiceStatus returns the queue of a service, and its status.
	ServiceStatus(ctx context.Context, service string) (queue string, status broker.QueueStatus, last int64, err error)
	// Queue returns the state of a queue.
	Queue(ctx context.Context, name string) (broker.QueueInfo, error)
}

// poisonSender returns the job whose request keeps the queue of a service OFF. It is zero if there is none, or the store cannot tell.
func poisonSender(ctx context.Context, store PoisonTracer, service string) broker.Job {
	queue, status, _, err := store.ServiceStatus(ctx, service)
	if err != nil || status.CanReceive() {
		return broker.Job{}
	}
	info, err := store.Queue(ctx, queue)
	if err != nil || info.Disabled == nil || info.Disabled.Reason != model.DisabledByPoison {
		return broker.Job{}
	}
	found, err := store.Peek(ctx, queue, info.Disabled.SequenceNumber, 1)
	if err != nil || len(found) == 0 || found[0].SequenceNumber != info.Disabled.SequenceNumber {
		return broker.Job{}
	}
	sides, err := store.InspectDialog(ctx, found[0].Conversation, 0)
	if err != nil || sides[0].JobID == "" {
		return broker.Job{}
	}
	sender, _ := store.Job(ctx, sides[0].JobQueue, sides[0].JobID, sides[0].JobUID)
	return sender
}

// ForgetRepairedService clears counts.StoppedService unless a request of the canary still keeps that service's queue OFF.
func ForgetRepairedService(ctx context.Context, store PoisonTracer, counts *model.Trial, canary string) {
	if counts.StoppedService != "" && poisonSender(ctx, store, counts.StoppedService).Version != canary {
		counts.StoppedService = ""
	}
}

// UnhandledBy returns a service that is known to have yet to handle a request of the workflow, or "".
func UnhandledBy(ctx context.Context, store model.DialogInspector, j *journal.Journal) string {
	for _, dialog := range unansweredDialogs(j) {
		sides, err := store.InspectDialog(ctx, dialog.ID, 0)
		if err != nil {
			continue
		}
		if isQueued := len(sides) > 1 && sides[1].Waiting > 0; isQueued || sides[0].InTransmission > 0 {
			return dialog.Service
		}
	}
	return ""
}
