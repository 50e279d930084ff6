package cases

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
)

// Try runs one message through p, as if it had been sent to queue, and commits nothing. run makes each attempt. A workflow runs until it ends, waits or
// fails for the first time.
func Try(ctx context.Context, p *guest.Plugin, queue *broker.QueueSettings, now time.Time, m *broker.Outgoing, state State,
	run func(context.Context, *host.Invocation) (host.Result, error),
) (Want, error) {
	isJob := queue.Jobs.On()
	switch err := cmp.Or(model.CheckPlainType(m.Type), model.CheckOutgoing(m, queue.MaxMessageSize)); {
	case err != nil:
		return Want{}, err
	case isJob && m.SessionID != "":
		return Want{}, broker.ErrInvalid.With("queue %s has jobs, so its messages take no session id", queue.Name)
	case !isJob && m.SessionID == "" && (len(state) > 0 || queue.RequiresSession):
		return Want{}, broker.ErrInvalid.With("the message needs a session id, since it has state or its queue requires one")
	}
	w := newWorld(&Case{State: state}, &Setup{Queue: queue.Name, Clock: now, Jobs: config.Switch(isJob)})
	w.uid, w.maxMessageSize = broker.DeriveUID("test run", rand.Text()), queue.MaxMessageSize
	var job *workflowJob
	if isJob { // it also runs a handler that is no workflow
		job = &workflowJob{onlyJobs: true, isTestRun: true, world: w, plugin: p}
		defer job.close()
	}
	message := messageOf(&broker.Message{
		MessageID: cmp.Or(m.MessageID, "test-"+rand.Text()), SessionID: m.SessionID, Type: m.Type, Body: m.Body, Priority: m.Priority,
		Properties: m.Properties, PropertyTypes: m.PropertyTypes, StandardProperties: m.StandardProperties,
	})
	return w.play(ctx, &Step{Messages: []Message{message}}, true, job, run)
}
