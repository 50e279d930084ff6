package brokertest

import (
	"fmt"

	"parley/broker"
	"parley/internal/model"
)

// retention has the helpers for dialogs on a queue with retention.
type retention part

// dialog begins a dialog whose target queue has retention. The initiator has sent m0 and m1; the target has received only m0, and sent r0.
func (rt retention) dialog() (initiator, target string) {
	rt.t.Helper()
	rt.env.alter(workQueue, func(q *broker.QueueSettings) { q.Retention = true })
	c := rt.env.dialog.begin()
	rt.env.dialog.say(c, "m0", "m1")
	w := rt.env.open(workQueue, 1)
	u := w.one("m0")
	h := u.Messages[0].Conversation
	w.commit(u, model.Effect{Kind: model.EffectSend, Conversation: h, Message: message("r0")})
	w.close()
	return c, h
}

// kept returns the retained messages of the conversation of handle.
func (rt retention) kept(handle string) []model.RetainedMessage {
	rt.t.Helper()
	rows, err := rt.h.Broker.Retained(rt.ctx, handle)
	if err != nil {
		rt.t.Fatalf("retained messages of %s: %v", handle, err)
	}
	return rows
}

// rows returns the retained rows of handle as name=status: application messages first, then system messages, each sorted.
func (rt retention) rows(handle string) []string {
	rt.t.Helper()
	var app, system []string
	for _, m := range rt.kept(handle) {
		row := fmt.Sprintf("%s=%d", name(m.Message), m.RetainedStatus)
		if m.Kind == broker.KindApp {
			app = insert(app, row)
		} else {
			system = insert(system, row)
		}
	}
	return append(app, system...)
}

// insert puts v into its place in a sorted list.
func insert(list []string, v string) []string {
	for i := range list {
		if v < list[i] {
			return append(list[:i:i], append([]string{v}, list[i:]...)...)
		}
	}
	return append(list, v)
}
