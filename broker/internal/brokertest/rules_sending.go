package brokertest

import (
	"fmt"
	"sync"

	"parley/broker"
	"parley/internal/model"
)

// sendingRules are about sending on dialogs and to queues (SN).
var sendingRules = []test{
	{"ten thousand messages are stored, and none is trimmed", nothingTrimmed},
	{"a send whose reply is lost is stored once (TX-4)", sendReplyLost},
	{"a repeated send is stored once (TX-4)", func(e *env) {
		c := e.dialog.begin()
		e.h.LoseReply(0, 1)
		_, err := e.h.Broker.SendOn(e.ctx, c, message("m0"))
		e.equal("stored, whatever the caller was told", e.drainAll(workQueue), "[m0]")
		e.h.LoseCall(0, 1)
		_, lost := e.h.Broker.SendOn(e.ctx, c, message("m1"))
		want := "[m1]" // if the client retries by itself; otherwise it must report an unknown outcome
		if lost != nil {
			want = "[]"
		}
		e.equal(fmt.Sprintf("stored after %v and %v", err, lost), e.drainAll(workQueue), want)
	}},
	// Also covers the rejection of a send without a handle (SN-1), to an unknown queue (SE-6) and to a dead-letter queue (SE-8).
	{"sends that are refused, and their numbers (SN-2)", refusedSends},
	{"one bad send in a unit delivers none (SN-3)", func(e *env) {
		e.dialog.say(e.dialog.begin(), "ended")
		bad := e.dialog.target("ended")
		good := e.dialog.begin()
		e.dialog.say(good, "good")
		target := e.dialog.target("good")
		e.dialog.end(bad, 0)
		e.send(workQueue, "p")
		w := e.open(workQueue, 2)
		for _, u := range w.receive().Units {
			if name(u.Messages[0]) != "p" {
				w.commit(u)
				continue
			}
			r := w.settle(commit(u, model.Effect{Kind: model.EffectSend, Conversation: target, Message: message("one")},
				model.Effect{Kind: model.EffectSend, Conversation: bad, Message: message("two")}))
			e.equal("consequence", r.Consequence, model.Refused)
			e.wantErr("send on an ended conversation", r.Err, broker.ErrUnknownConversation)
		}
		e.equal("home", e.drainAll(homeQueue), "[EndDialog]")
	}},
	{"a send of a failed unit leaves no gap (SN-6)", noGap},
	{"sequence numbers start at 0 (SN-4)", func(e *env) {
		c := e.dialog.begin()
		e.dialog.say(c, "m0", "m1")
		e.dialog.say(e.dialog.target("m0"), "r0")
		for queue, want := range map[string]string{workQueue: "[0 1]", homeQueue: "[0]"} {
			var seqs []int64
			for _, m := range e.snapshot(queue).Messages {
				seqs = append(seqs, m.MessageSeq)
			}
			e.equal("sequence on "+queue, seqs, want)
		}
	}},
	{"a unit sends on the dialog that it begins", batchCreates},
	{"concurrent sends on one dialog are numbered without a gap (SN-4)", concurrentSends},
}

func nothingTrimmed(e *env) {
	for range 20 {
		e.send(plainQueue, numbered("m", 500)...)
	}
	e.equal("stored", e.queue(plainQueue).Counts.Ready, 10_000)
	e.equal("peeked", len(e.snapshot(plainQueue).Messages), 10_000)
}

func sendReplyLost(e *env) {
	e.h.LoseReply(0, 1)
	a := e.send(plainQueue, "m")
	e.h.LoseCall(0, 1)
	b := e.send(plainQueue, "n")
	e.equal("stored", len(e.snapshot(plainQueue).Messages), 2)
	e.equal("numbers", []int64{a[0], b[0]}, []int64{e.stored(plainQueue, "m").SequenceNumber, e.stored(plainQueue, "n").SequenceNumber})
	e.equal("handled", e.drainAll(plainQueue), "[m n]")
}

func refusedSends(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0")
	target := e.dialog.target("m0")
	_, err := e.h.Broker.SendOn(e.ctx, "", message("x"))
	e.wantErr("send without a handle", err, broker.ErrHandleMissing)
	_, err = e.h.Broker.SendOn(e.ctx, target[:len(target)-1]+flip(target[len(target)-1]), message("x"))
	e.wantErr("send on an unknown handle", err, broker.ErrUnknownConversation)
	e.dialog.end(c, 0)
	_, err = e.h.Broker.SendOn(e.ctx, target, message("x"))
	e.wantErr("send in DI", err, broker.ErrConversationEnded)

	d := e.dialog.begin()
	e.dialog.say(d, "n0")
	e.dialog.end(e.dialog.target("n0"), 12)
	_, err = e.h.Broker.SendOn(e.ctx, d, message("x"))
	e.wantErr("send in ER, before the Error was received", err, broker.ErrConversationEnded)
	_, err = e.h.Broker.Send(e.ctx, "nowhere", message("x"))
	e.wantErr("send to an unknown queue", err, broker.ErrUnknownEntity)
	_, err = e.h.Broker.Send(e.ctx, plainQueue+"/$DeadLetterQueue", message("x"))
	e.wantErr("send to a dead-letter queue", err, broker.ErrDeadLetterSend)
}

func noGap(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "q")
	h := e.dialog.target("q")
	w := e.open(workQueue, 1)
	reply := func(id string) model.Effect {
		return model.Effect{Kind: model.EffectSend, Conversation: h, Message: message(id)}
	}
	w.commit(w.one("q"), reply("r0"))
	e.dialog.say(c, "q1")
	u := w.one("q1")
	r := w.settle(commit(u, reply("never"), model.Effect{Kind: model.EffectEnd, Conversation: c[:len(c)-1] + flip(c[len(c)-1])}))
	e.equal("consequence", r.Consequence, model.Refused)
	w.commit(w.one("q1"), reply("r1"))
	v := e.open(homeQueue, 1)
	for i, id := range numbered("r", 2) {
		u := v.one(id)
		e.equal("sequence", u.Messages[0].MessageSeq, i)
		v.commit(u)
	}
	v.none()
}

func batchCreates(e *env) {
	e.send(homeQueue, "p")
	w := e.open(homeQueue, 1)
	h, err := e.h.Broker.NewHandle(homeQueue)
	if err != nil {
		e.t.Fatal(err)
	}
	effects := []model.Effect{{Kind: model.EffectBegin, Conversation: h, From: homeSvc, To: workSvc}}
	for _, id := range numbered("m", 5) {
		effects = append(effects, model.Effect{Kind: model.EffectSend, Conversation: h, Message: message(id)})
	}
	w.commit(w.one("p"), append(effects, model.Effect{Kind: model.EffectEnd, Conversation: h})...)
	e.equal("arrived", e.drainAll(workQueue), "[m0 m1 m2 m3 m4 EndDialog]")
}

func concurrentSends(e *env) {
	c := e.dialog.begin()
	const n = 64
	var wg sync.WaitGroup
	for _, id := range numbered("m", n) {
		wg.Go(func() {
			if _, err := e.h.Broker.SendOn(e.ctx, c, message(id)); err != nil {
				e.t.Errorf("send %s: %v", id, err)
			}
		})
	}
	wg.Wait()
	w := e.open(workQueue, 1)
	seen := map[string]bool{}
	for i := range n {
		rep := w.receive()
		if len(rep.Units) != 1 {
			e.t.Fatalf("%d of %d arrived", i, n)
		}
		m := rep.Units[0].Messages[0]
		e.equal("sequence", m.MessageSeq, i)
		if seen[name(m)] {
			e.t.Fatalf("%s arrived twice", name(m))
		}
		seen[name(m)] = true
		w.commit(rep.Units[0])
	}
}
