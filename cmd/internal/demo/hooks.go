package demo

import (
	"context"
	"maps"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

// webhooks sends every real body and a truncated one, and prints the dead letters by reason.
func (d *demo) webhooks(ctx context.Context) error {
	bodies, err := readWebhooks()
	if err != nil {
		return err
	}
	messages := []broker.Outgoing{{Properties: map[string]string{"event": "push"}, Body: []byte(`{"ref": "refs/heads/main", "commi`)}}
	routable := 0
	for _, hook := range bodies {
		messages = append(messages, hook.message())
		if hook.repository != "" {
			routable++
		}
	}
	if _, err := d.broker.Send(ctx, hooks, messages...); err != nil {
		return err
	}
	drained, err := d.awaitQueue(ctx, hooks, "drained", func(q broker.QueueInfo) bool { return q.Counts.Ready+q.Counts.Locked+q.Counts.Retrying == 0 })
	if err != nil {
		return err
	}
	routed, err := d.broker.Queue(ctx, triaged)
	if err != nil {
		return err
	}
	dead, err := d.broker.List(ctx, hooks, 0, int(drained.Counts.DeadLetter))
	if err != nil {
		return err
	}
	byReason := map[string]int{}
	for i := range dead {
		byReason[dead[i].Dead.Reason]++
	}
	d.head("1. A plugin routes %d real GitHub webhooks and a truncated one, each in one transaction.", len(bodies))
	d.say("   %3d routed to queue %s", routed.Counts.Ready, triaged)
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		d.say("   %3d in the dead-letter queue: %s", byReason[reason], reason)
	}
	d.check("the routed messages", routed.Counts.Total, routable)
	d.check("the dead letters", byReason, map[string]int{"NoRepository": len(bodies) - routable, model.ReasonMaxDeliveryCount: 1})
	return nil
}
