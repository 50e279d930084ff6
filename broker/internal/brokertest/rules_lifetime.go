package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// lifetimeRules are about the lifetime of dialogs (DG-10, DG-11).
var lifetimeRules = []test{
	{"both sides get the Error 8489 at the end of the lifetime (DG-11)", lifetimeEnds},
	{"lifetimes from a second to 68 years (DG-10)", lifetimeValues},
	{"sends are refused from the very end of the lifetime (DG-11)", func(e *env) {
		c := e.dialog.beginFor(time.Second)
		e.dialog.say(c, "m")
		h := e.dialog.target("m")
		e.h.Advance(999 * time.Millisecond)
		e.dialog.say(c, "n")
		e.h.Advance(time.Millisecond) // without maintenance
		for _, side := range []string{c, h} {
			_, err := e.h.Broker.SendOn(e.ctx, side, message("late"))
			e.wantErr("send after the lifetime", err, broker.ErrConversationEnded)
		}
	}},
	{"what waits for transmission is dropped at the end of the lifetime (DG-11)", func(e *env) {
		c := e.dialog.beginFor(time.Minute)
		e.dialog.say(c, "m0")
		e.status(workQueue, broker.QueueOff)
		e.dialog.say(c, "m1", "m2")
		e.advance(time.Minute)
		e.equal("transmission", e.queue(homeQueue).Counts.Transmission, 0)
		e.status(workQueue, broker.QueueActive)
		e.advance(time.Minute)
		e.equal("target", e.drainAll(workQueue), "[Error m0]")
		e.equal("initiator", e.drainAll(homeQueue), "[Error]")
	}},
	{"what waits for transmission is dropped once, also when an Error came before the end of the lifetime (DG-11)", func(e *env) {
		c := e.dialog.beginFor(time.Minute)
		e.dialog.say(c, "m")
		h := e.dialog.target("m")
		e.status(homeQueue, broker.QueueOff)
		e.dialog.say(h, "r0", "r1")
		e.dialog.end(c, 127)
		e.equal("transmission", e.queue(workQueue).Counts.Transmission, 2)
		e.advance(time.Minute)
		e.equal("transmission", e.queue(workQueue).Counts.Transmission, 0)
		e.status(homeQueue, broker.QueueActive)
		e.dialog.end(h, 0)
		e.equal("transmission after the end", e.queue(workQueue).Counts.Transmission, 0)
	}},
	{"what arrives after the lifetime makes no endpoint (DG-11)", func(e *env) {
		c := e.dialog.beginFor(time.Minute)
		e.status(workQueue, broker.QueueOff)
		e.dialog.say(c, "m0")
		e.h.Advance(time.Minute)
		e.status(workQueue, broker.QueueActive)
		e.advance(5 * time.Second)
		e.equal("target", e.drainAll(workQueue), "[]")
		e.equal("endpoints", len(e.snapshot(workQueue).Conversations), 0)
		e.equal("initiator", e.drainAll(homeQueue), "[Error]")
	}},
	{"an END after the lifetime brings one Error only (DG-11)", func(e *env) {
		c := e.dialog.beginFor(time.Minute)
		e.dialog.say(c, "m")
		h := e.dialog.target("m")
		e.h.Advance(time.Minute)
		e.dialog.end(h, 12) // it has not received the lifetime Error yet
		e.keep()
		e.equal("initiator", errorCodes(e, homeQueue), "[-8489]")
		e.equal("target", e.drainAll(workQueue), "[]")
	}},
	{"the automatic END dead-letters the messages that an Error overtook (EC-4)", autoEndKeepsUnread},
	{"a message whose lifetime ends in transmission is dead-lettered if its sender has ended (EC-4)", expiresAfterSenderEnded},
	{"the endpoint of a closed target stays for half an hour (ST-3)", closedTargetStays},
	{"a queue that is off gets the Error when it is on (DG-11)", func(e *env) {
		c := e.dialog.beginFor(time.Minute)
		e.dialog.say(c, "m")
		e.equal("received", e.drainAll(workQueue), "[m]")
		e.status(workQueue, broker.QueueOff)
		e.advance(2 * time.Minute)
		e.status(workQueue, broker.QueueActive)
		e.keep()
		e.equal("target", e.drainAll(workQueue), "[Error]")
	}},
}

func lifetimeEnds(e *env) {
	c := e.dialog.beginFor(time.Second)
	e.dialog.say(c, "m0")
	h := e.dialog.target("m0")
	e.dialog.say(h, "r0")
	e.advance(999 * time.Millisecond)
	e.equal("before", []broker.State{e.dialog.endpoint(c).State, e.dialog.endpoint(h).State}, "[CO CO]")
	e.advance(time.Millisecond)
	e.equal("after", []broker.State{e.dialog.endpoint(c).State, e.dialog.endpoint(h).State}, "[ER ER]")
	for queue, want := range map[string][]string{workQueue: {"Error", "m0"}, homeQueue: {"Error", "r0"}} {
		w := e.open(queue, 1)
		u := w.one("Error")
		e.equal("code", between(string(u.Messages[0].Body), "<Code>", "</Code>"), "-8489")
		w.commit(u)
		w.commit(w.one(want[1])) // what came before can still be received
		w.close()
	}
	for _, side := range []string{c, h} {
		_, err := e.h.Broker.SendOn(e.ctx, side, message("late"))
		e.wantErr("send after the lifetime", err, broker.ErrConversationEnded)
	}
	e.advance(24 * time.Hour)
	e.equal("nobody ends it for them", []broker.State{e.dialog.endpoint(c).State, e.dialog.endpoint(h).State}, "[ER ER]")
	e.dialog.end(c, 0)
	e.dialog.end(h, 0)
	_, err := e.h.Broker.Endpoint(e.ctx, c)
	e.wantErr("ended initiator", err, broker.ErrUnknownConversation)
	e.equal("ended target", e.dialog.endpoint(h).State, broker.StateClosed)
	e.equal("heard", []any{e.drainAll(homeQueue), e.drainAll(workQueue)}, "[[] []]")
}

// withoutConversation returns the ids of the dead letters of path that have the reason ReasonNoConversation.
func withoutConversation(e *env, path string) (ids []string) {
	for _, m := range e.dead(path) {
		if m.Dead.Reason == model.ReasonNoConversation {
			ids = append(ids, m.MessageID)
		}
	}
	return ids
}

func autoEndKeepsUnread(e *env) {
	c := e.dialog.beginFor(8 * time.Second)
	e.dialog.say(c, "m0")
	w := e.open(workQueue, 2)
	held := w.one("m0")
	e.dialog.say(c, "filed")
	w.none()
	e.dialog.say(c, "unread")
	e.dialog.end(c, 0)
	e.advance(8 * time.Second)
	w.commit(held)

	settlement := model.Settlement{Unit: w.one("Error"), Verdict: model.VerdictCommit}
	model.AutoEnd(&settlement)
	w.commit(settlement.Unit, settlement.Effects...)
	e.keep()
	w.none()

	e.equal("dead letters", withoutConversation(e, broker.FormatDeadLetterPath(workQueue)), "[filed unread]")
	e.equal("events", len(e.events(workQueue, "dead_letters")), 1)
	e.audit(workQueue)
}

func expiresAfterSenderEnded(e *env) {
	e.status(workQueue, broker.QueueDisabled)
	c := e.dialog.beginFor(8 * time.Second)
	e.dialog.say(c, "m0", "m1")
	e.dialog.end(c, 0)
	e.advance(8 * time.Second)
	e.status(workQueue, broker.QueueActive)
	e.advance(time.Minute)
	e.equal("target", e.drainAll(workQueue), "[]")
	e.equal("transfer dead letters", withoutConversation(e, broker.FormatTransferDeadLetterPath(homeQueue)), "[m0 m1]")
	e.equal("events", len(e.events(homeQueue, "dead_letters")), 1)
	e.audit(homeQueue, workQueue)
}

func lifetimeValues(e *env) {
	for _, bad := range []time.Duration{-time.Second, time.Nanosecond, 999 * time.Millisecond, model.MaxLifetime + 1} {
		_, err := e.h.Broker.Begin(e.ctx, broker.Dialog{From: homeSvc, To: workSvc, Lifetime: bad})
		e.wantErr("lifetime "+bad.String(), err, broker.ErrLifetime)
	}
	side := e.dialog.endpoint(e.dialog.begin())
	e.equal("no default", side.ExpiresAt.IsZero(), true)
	side = e.dialog.endpoint(e.dialog.beginFor(model.MaxLifetime))
	e.equal("longest", side.ExpiresAt.Sub(side.CreatedAt), model.MaxLifetime)
	forever := e.dialog.beginFor(model.Forever)
	e.equal("forever", e.dialog.endpoint(forever).ExpiresAt.IsZero(), true)
	e.dialog.say(forever, "m")
	e.equal("forever at the target", e.dialog.endpoint(e.dialog.target("m")).ExpiresAt.IsZero(), true)
	short := e.dialog.beginFor(time.Hour)
	e.h.Advance(time.Minute)
	e.dialog.say(short, "n") // the lifetime counts from BEGIN DIALOG, on both sides
	e.equal("target's end", e.dialog.endpoint(e.dialog.target("n")).ExpiresAt, e.dialog.endpoint(short).ExpiresAt)
}

func closedTargetStays(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m")
	h := e.dialog.target("m")
	e.dialog.end(h, 0)
	e.dialog.end(c, 0)
	_, err := e.h.Broker.Endpoint(e.ctx, c)
	e.wantErr("the initiator goes at once", err, broker.ErrUnknownConversation)
	e.advance(30*time.Minute - time.Millisecond)
	e.equal("target", e.dialog.endpoint(h).State, broker.StateClosed)
	e.equal("closed at", e.dialog.endpoint(h).ClosedAt.IsZero(), false)
	e.advance(time.Millisecond)
	_, err = e.h.Broker.Endpoint(e.ctx, h)
	e.wantErr("the target goes after half an hour", err, broker.ErrUnknownConversation)
}
