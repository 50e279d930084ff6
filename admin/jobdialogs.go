package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/jobview"
	"parley/internal/text/english"
)

// explainedDialogs bounds the lookups for one job.
const explainedDialogs = 3

// explainDialogs adds to what a workflow waits for why its services do not reply.
func (a *Admin) explainDialogs(ctx context.Context, job *api.Job) {
	conversations, _ := jobview.Conversations(job.Steps)
	var reasons []string
	for _, c := range conversations[:min(len(conversations), explainedDialogs)] {
		if !c.IsAwaited {
			break
		}
		if reason := a.whyUnanswered(ctx, &c.JobConversation); reason != "" && !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	if len(reasons) > 0 {
		job.WaitsFor += " (" + strings.Join(reasons, "; ") + ")"
	}
}

// whyUnanswered returns "" if it finds nothing, or a lookup fails: the job can still be shown.
func (a *Admin) whyUnanswered(ctx context.Context, c *api.JobConversation) string {
	queue, status, _, err := a.broker.ServiceStatus(ctx, c.Service)
	if err == nil && queue != "" && status != broker.QueueActive && mayRead(ctx, queue) == nil {
		return fmt.Sprintf("the queue %s of service %s is %s", queue, c.Service, status)
	}
	dialog, err := a.Dialog(ctx, c.ConversationID, 0)
	switch far := dialog.FarSide; {
	case err != nil:
		return ""
	case far != nil && len(far.ParkedBy) > 0:
		return fmt.Sprintf("it is parked behind dead letter %s of queue %s", english.Numbers(far.ParkedBy), far.Queue)
	case far != nil && far.Skipped > 0:
		return fmt.Sprintf("service %s has skipped %s; cancel the job if no reply will come", c.Service, english.Plural(far.Skipped, "message"))
	case far == nil && dialog.Sides[0].State == broker.StateConversing && dialog.Sides[0].InTransmission == 0 && principal(ctx).Unscoped():
		return fmt.Sprintf("the side of service %s is gone, as after a cleanup; cancel the job", c.Service)
	case far != nil && far.Transmission.Status != "":
		return "the reply is in transmission: " + far.Transmission.Status
	}
	return dialog.Transmission.Status
}
