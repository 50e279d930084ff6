package dialog

import (
	"context"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// checkOutsider rejects all but an END of a workflow's endpoint. Its journal would not know of a send, and its queue cannot take a timer.
func (ds *Dialogs) checkOutsider(queue string, e *model.Effect) error {
	if q, _ := ds.dir.Now().Queue(queue); q.Settings.Jobs.On() && e.Conversation != "" && e.Kind != model.EffectEnd {
		return broker.ErrNotForJobs.With("this side of conversation %s belongs to a workflow, so it can only be ended; use the service's handle", e.Conversation)
	}
	return nil
}

// FindJob sets the job of a side whose conversation a workflow has begun, if that is still known.
func (ds *Dialogs) FindJob(ctx context.Context, side *broker.DialogSide) error {
	service, handle := side.Service, side.Handle
	if !side.Initiator {
		service, handle = side.FarService, side.FarHandle
	}
	queue, isWorkflow := strings.CutPrefix(service, record.WorkflowService)
	if !isWorkflow {
		return nil
	}
	link, err := ds.conn.Redis().HGet(ctx, ds.conn.Keys().Prefix(queue)+layout.KeyDialogs, handle).Result()
	if err != nil && !server.IsNil(err) {
		return ds.conn.Fault("look for the job of conversation "+handle, err)
	}
	if fields := strings.SplitN(link, "|", 3); len(fields) == 3 {
		side.JobQueue, side.JobID, side.JobUID = queue, record.Unescape(fields[0]), fields[1]
	}
	return nil
}
