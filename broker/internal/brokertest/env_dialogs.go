package brokertest

import (
	"fmt"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// dialogs has the helpers for dialogs between homeSvc and workSvc.
type dialogs part

// begin begins a dialog from homeSvc to workSvc and returns the initiator's handle.
func (ds dialogs) begin() string {
	ds.t.Helper()
	return ds.beginIn("")
}

// beginIn begins a dialog whose initiator's side is in group.
func (ds dialogs) beginIn(group string) string {
	ds.t.Helper()
	side, err := ds.h.Broker.Begin(ds.ctx, broker.Dialog{From: homeSvc, To: workSvc, Group: group})
	if err != nil {
		ds.t.Fatalf("begin dialog: %v", err)
	}
	return side.Handle
}

// say sends messages named ids on the conversation of handle.
func (ds dialogs) say(handle string, ids ...string) {
	ds.t.Helper()
	for _, id := range ids {
		if _, err := ds.h.Broker.SendOn(ds.ctx, handle, message(id)); err != nil {
			ds.t.Fatalf("send %s on %s: %v", id, handle, err)
		}
	}
}

// end ends the side of handle; code 0 is a plain END.
func (ds dialogs) end(handle string, code int) {
	ds.t.Helper()
	ending := model.Ending{Code: code}
	if code != 0 {
		ending.Text = fmt.Sprintf("error %d", code)
	}
	if err := ds.h.Broker.End(ds.ctx, handle, ending, 0); err != nil {
		ds.t.Fatalf("end %s: %v", handle, err)
	}
}

// endpoint is the side of handle.
func (ds dialogs) endpoint(handle string) broker.Endpoint {
	ds.t.Helper()
	side, err := ds.h.Broker.Endpoint(ds.ctx, handle)
	if err != nil {
		ds.t.Fatalf("endpoint %s: %v", handle, err)
	}
	return side
}

// target returns the target-side handle of the dialog whose message with that id is stored in workQueue.
func (ds dialogs) target(id string) string {
	ds.t.Helper()
	m := ds.env.stored(workQueue, id)
	if m == nil || m.Conversation == "" {
		ds.t.Fatalf("%s is not stored as a message of a conversation: %+v", id, m)
	}
	return m.Conversation
}

// beginWith begins a dialog from homeSvc to a service, under a contract; "" is DEFAULT.
func (ds dialogs) beginWith(to, contract string) string {
	ds.t.Helper()
	side, err := ds.h.Broker.Begin(ds.ctx, broker.Dialog{From: homeSvc, To: to, Contract: contract})
	if err != nil {
		ds.t.Fatalf("begin dialog to %s on %s: %v", to, contract, err)
	}
	return side.Handle
}

// sayTyped sends a message of a type on the conversation of handle.
func (ds dialogs) sayTyped(handle, typ, body string) {
	ds.t.Helper()
	if _, err := ds.h.Broker.SendOn(ds.ctx, handle, typed(typ, body)); err != nil {
		ds.t.Fatalf("send %s on %s: %v", typ, handle, err)
	}
}

// between returns the part of text between the first occurrence of before and the next occurrence of after.
func between(text, before, after string) string {
	_, text, _ = strings.Cut(text, before)
	text, _, _ = strings.Cut(text, after)
	return text
}

// beginFor begins a dialog from homeSvc to workSvc with that lifetime.
func (ds dialogs) beginFor(life time.Duration) string {
	ds.t.Helper()
	side, err := ds.h.Broker.Begin(ds.ctx, broker.Dialog{From: homeSvc, To: workSvc, Lifetime: life})
	if err != nil {
		ds.t.Fatalf("begin dialog: %v", err)
	}
	return side.Handle
}

// errorCodes consumes everything on queue and returns the codes of the Error messages.
func errorCodes(e *env, queue string) []string {
	e.t.Helper()
	w := e.open(queue, 1)
	defer w.close()
	var codes []string
	for {
		rep := w.receive()
		if len(rep.Units) == 0 {
			return codes
		}
		for _, m := range rep.Units[0].Messages {
			if m.Kind == broker.KindError {
				codes = append(codes, between(string(m.Body), "<Code>", "</Code>"))
			}
		}
		w.commit(rep.Units[0])
	}
}

// timerScene arms the target's timer for one second by committing first message "m".
func (ds dialogs) timerScene() (initiator, target string) {
	ds.t.Helper()
	c := ds.begin()
	ds.say(c, "m")
	w := ds.env.open(workQueue, 1)
	u := w.one("m")
	w.commit(u, arm(u.Messages[0].Conversation, time.Second))
	w.close()
	return c, u.Messages[0].Conversation
}

// sharedGroup begins two dialogs whose initiators are in one group and lets the target answer on both: home has r0, r1 of
// each, interleaved.
func (ds dialogs) sharedGroup() (a, b string) {
	ds.t.Helper()
	a = ds.begin()
	b = ds.beginIn(ds.endpoint(a).Group)
	for i, c := range []string{a, b} {
		id := numbered("q", 2)[i]
		ds.say(c, id)
	}
	ta, tb := ds.target("q0"), ds.target("q1")
	ds.say(ta, "a0")
	ds.say(tb, "b0")
	ds.say(ta, "a1")
	ds.say(tb, "b1")
	return a, b
}

// flip returns a hex digit other than c.
func flip(c byte) string {
	if c == '0' {
		return "1"
	}
	return "0"
}

// begun begins a dialog and sends messages named ids on it.
func (ds dialogs) begun(ids ...string) string {
	ds.t.Helper()
	c := ds.begin()
	ds.say(c, ids...)
	return c
}

// begunTarget begins a dialog, sends messages named ids on it, and returns the handle of the target's side.
func (ds dialogs) begunTarget(ids ...string) string {
	ds.t.Helper()
	ds.begun(ids...)
	return ds.target(ids[0])
}

// timer arms the timer of handle, or cancels it with 0.
func (ds dialogs) timer(handle string, after time.Duration) {
	ds.t.Helper()
	if err := ds.h.Broker.Timer(ds.ctx, handle, after, "", "", 0); err != nil {
		ds.t.Fatalf("arm %s for %v: %v", handle, after, err)
	}
}

// cron arms the repeating timer of handle.
func (ds dialogs) cron(handle, spec, zone string) {
	ds.t.Helper()
	if err := ds.h.Broker.Timer(ds.ctx, handle, 0, spec, zone, 0); err != nil {
		ds.t.Fatalf("arm %s by %q: %v", handle, spec, err)
	}
}
