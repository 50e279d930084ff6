package brokertest

import (
	"errors"
	"regexp"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// tokenLock is how long a token lasts on a queue of the suite.
const tokenLock = 60 * time.Second

const unknownToken = "6d0b9a2e-3f5c-4b60-9d1f-1c9b6f0a7e55"

// tokenRules are the rules of peek-lock: a lock token is a UUID for one delivery of one message (RM-2, RM-6, RM-7).
var tokenRules = []test{
	{"a token of an earlier delivery settles nothing (RM-7)", earlierToken},
	{"a settlement whose reply is lost keeps the other tokens of its receive", lostTokenReply},
	{"each message of a receive has a token (RM-2)", tokenEach},
	{"a renewal is of one token (RM-6)", renewOne},
	{"a used or unknown token is lost (RM-7)", usedToken}, // also AST-1: a message is completed only once
	{"a token that ended is lost, and others are not (RM-7)", endedToken},
	{"another client settles many, and each has its outcome (RM-8)", settleMany},
	{"abandoning and expiry count once each (DC-1)", countOnce},
	{"a group is let go with the last of its tokens (G3)", sharedLock},
	{"what comes back of a group stands in front, in order (G2)", sharedOrder},
	{"a later message of a conversation is settled first", laterFirst},
	{"a receive whose reply is lost takes nothing", lostReceive},
	{"500 messages of one session come in order, in calls of bounded size (G2)", manyOfOneSession},
}

func earlierToken(e *env) {
	e.send(plainQueue, "m")
	opt := model.ReceiveOptions{Max: 1, Top: 1, Lock: 5 * time.Second}
	first, err := e.h.Broker.Receive(e.ctx, plainQueue, opt)
	e.equal("received", []any{len(first), err}, "[1 <nil>]")
	if _, err = e.h.Broker.Settle(e.ctx, plainQueue, first[0].Token, failure(first[0].Unit)); err != nil {
		e.t.Fatalf("abandon: %v", err)
	}
	second, err := e.h.Peer.Receive(e.ctx, plainQueue, opt)
	e.equal("received again", []any{len(second), err}, "[1 <nil>]")
	e.equal("count", second[0].Unit.Messages[0].DeliveryCount, 1)
	_, err = e.h.Broker.Settle(e.ctx, plainQueue, first[0].Token, commit(first[0].Unit, sendTo(sinkQueue, "out")))
	e.wantErr("settle with the first token", err, broker.ErrLockLost)
	e.equal("its side effects", len(e.snapshot(sinkQueue).Messages), 0)
	until, err := e.h.Peer.Renew(e.ctx, plainQueue, second[0].Token)
	if err != nil || !until.After(second[0].LockedUntil.Add(-time.Millisecond)) {
		e.t.Fatalf("renew: %v, %v", until, err)
	}
	r, err := e.h.Broker.Settle(e.ctx, plainQueue, second[0].Token, commit(second[0].Unit)) // any client with the token may settle
	e.equal("settled", []any{r.Consequence, err}, []any{model.Committed, nil})
	_, err = e.h.Peer.Settle(e.ctx, plainQueue, second[0].Token, commit(second[0].Unit))
	e.wantErr("settle twice", err, broker.ErrLockLost)
}

func lostTokenReply(e *env) {
	e.send(plainQueue, "m0", "m1")
	got, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 2, Top: 1})
	e.equal("received", []any{len(got), err}, "[2 <nil>]")
	e.h.LoseReply(0, 1)
	for _, d := range got {
		r, err := e.h.Broker.Settle(e.ctx, plainQueue, d.Token, commit(d.Unit))
		e.equal("settle "+name(d.Unit.Messages[0]), []any{r.Consequence, err}, []any{model.Committed, nil})
	}
	snap := e.snapshot(plainQueue)
	e.equal("left", []int{len(snap.Messages), len(snap.Readers)}, "[0 0]")
}

func tokenEach(e *env) {
	e.send(plainQueue, "m0", "m1")
	e.sendSession(plainQueue, "x", "x0", "x1")
	seen := map[string]bool{}
	for _, d := range e.token.take(plainQueue, 9, "m0", "m1", "x0", "x1") {
		if !isUUID.MatchString(d.Token) || seen[d.Token] {
			e.t.Errorf("the token of %v is %q: no UUID of its own", deliveryNames([]model.Delivery{d}), d.Token)
		}
		seen[d.Token] = true
		if want := e.snapshot(plainQueue).Now.Add(tokenLock); !d.LockedUntil.Equal(want) {
			e.t.Errorf("locked until %v, want %v", d.LockedUntil, want)
		}
	}
	e.audit()
}

var isUUID = regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-[47][0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)

func renewOne(e *env) {
	e.send(plainQueue, "m0", "m1")
	e.sendSession(plainQueue, "x", "x0", "x1")
	got := e.token.take(plainQueue, 9, "m0", "m1", "x0", "x1")
	e.h.Advance(50 * time.Second)
	for _, d := range []model.Delivery{got[1], got[3]} {
		until, err := e.h.Broker.Renew(e.ctx, plainQueue, d.Token)
		e.equal("renewed until", []any{until, err}, []any{e.snapshot(plainQueue).Now.Add(tokenLock), nil})
	}
	e.advance(11 * time.Second)
	e.equal("the others came back, each counted once", []int{e.stored(plainQueue, "m0").DeliveryCount, e.stored(plainQueue, "x0").DeliveryCount}, "[1 1]")
	e.equal("these are still held", []model.Place{e.stored(plainQueue, "m1").Place, e.stored(plainQueue, "x1").Place}, []model.Place{model.PlaceHeld, model.PlaceHeld})
	e.token.lost("what ended", plainQueue, got[0].Token)
	e.token.lost("what ended of a session", plainQueue, got[2].Token)
	e.token.settle(plainQueue, got[1].Token, commit(nil), model.Committed)
	e.token.settle(plainQueue, got[3].Token, commit(nil), model.Committed)
	e.audit()
}

func usedToken(e *env) {
	e.send(plainQueue, "m0", "m1")
	got := e.token.take(plainQueue, 9, "m0", "m1")
	e.token.settle(plainQueue, got[0].Token, commit(nil), model.Committed)
	e.token.lost("a used token", plainQueue, got[0].Token)
	e.token.lost("a token that never was", plainQueue, unknownToken)
	e.token.lost("no token", plainQueue, got[1].Token+"~99")
	e.token.lost("nothing", plainQueue, "")
	e.token.lost("a token of another queue", workQueue, got[1].Token)
	e.token.settle(plainQueue, got[1].Token, release(nil), model.Released)
	e.token.lost("a token whose message was given back", plainQueue, got[1].Token)
	again := e.token.take(plainQueue, 1, "m1")
	e.token.lost("the token of an earlier delivery", plainQueue, got[1].Token)
	e.token.settle(plainQueue, again[0].Token, commit(nil), model.Committed)
	e.audit()
}

func endedToken(e *env) {
	e.send(plainQueue, "m0")
	got, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 1, Lock: 5 * time.Second})
	e.equal("received", []any{deliveryNames(got), err}, "[[m0] <nil>]")
	e.send(plainQueue, "m1")
	other := e.token.take(plainQueue, 1, "m1")
	e.h.Advance(5*time.Second + time.Millisecond)
	e.token.lost("a token that ended, before anybody swept", plainQueue, got[0].Token)
	e.token.settle(plainQueue, other[0].Token, commit(nil), model.Committed)
	e.keep()
	e.equal("left", e.drainAll(plainQueue), "[m0]")
}

func settleMany(e *env) {
	e.send(plainQueue, numbered("m", 5)...)
	got := e.token.take(plainQueue, 9, numbered("m", 5)...)
	many := make([]model.TokenSettlement, 0, 7)
	for i, st := range []model.Settlement{commit(nil), failure(nil), {Verdict: model.VerdictDeadLetter, Reason: "Bad"}, release(nil), commit(nil)} {
		many = append(many, model.TokenSettlement{Token: got[i].Token, Settlement: st})
	}
	many = append(many, many[0], model.TokenSettlement{Token: unknownToken})
	res, err := e.h.Peer.SettleMany(e.ctx, plainQueue, many)
	if err != nil || len(res) != len(many) {
		e.t.Fatalf("got %d results, %v; want %d", len(res), err, len(many))
	}
	want := []model.Consequence{model.Committed, model.RolledBack, model.DeadLettered, model.Released, model.Committed, model.Lost, model.Lost}
	for i, r := range res {
		if r.Consequence != want[i] || (want[i] == model.Lost) != errors.Is(r.Err, broker.ErrLockLost) {
			e.t.Errorf("token %d: %v, %v; want %v", i, r.Consequence, r.Err, want[i])
		}
	}
	e.equal("left", e.drainAll(plainQueue), "[m1 m3]")
	e.equal("dead", len(e.dead(plainQueue)), 1)
	_, err = e.h.Broker.SettleMany(e.ctx, plainQueue+"/$DeadLetterQueue", []model.TokenSettlement{{Token: got[0].Token, Settlement: model.Settlement{Verdict: model.VerdictDeadLetter}}})
	e.wantErr("dead-letter a dead letter", err, broker.ErrDeadLetterAgain)
	e.audit()
}

func countOnce(e *env) {
	e.send(plainQueue, "m")
	d := e.token.take(plainQueue, 1, "m")[0]
	e.h.Advance(50 * time.Second)
	if _, err := e.h.Broker.Renew(e.ctx, plainQueue, d.Token); err != nil {
		e.t.Fatal(err)
	}
	e.token.settle(plainQueue, d.Token, failure(nil), model.RolledBack)
	e.token.lost("abandoned", plainQueue, d.Token)
	e.equal("counted", e.stored(plainQueue, "m").DeliveryCount, 1)
	d = e.token.take(plainQueue, 1, "m")[0]
	e.advance(tokenLock + time.Millisecond)
	_, err := e.h.Broker.Settle(e.ctx, plainQueue, d.Token, failure(nil))
	e.wantErr("abandon what ended", err, broker.ErrLockLost)
	e.equal("counted", e.stored(plainQueue, "m").DeliveryCount, 2)
}

func sharedLock(e *env) {
	e.sendSession(plainQueue, "x", numbered("m", 4)...)
	got := e.token.take(plainQueue, 3, "m0", "m1", "m2")
	for _, i := range []int{1, 0, 2} {
		e.token.take(plainQueue, 9)
		e.open(plainQueue, 1).none()
		e.token.settle(plainQueue, got[i].Token, commit(nil), model.Committed)
		e.audit()
	}
	e.equal("then the rest", e.drainAll(plainQueue), "[m3]")
}

// sharedOrder abandons the first message while a later one is locked. The later one can still be settled, and the first is redelivered
// before all waiting ones.
func sharedOrder(e *env) {
	e.sendSession(plainQueue, "x", numbered("m", 6)...)
	got := e.token.take(plainQueue, 5, "m0", "m1", "m2", "m3", "m4")
	e.token.settle(plainQueue, got[3].Token, release(nil), model.Released)
	e.token.settle(plainQueue, got[0].Token, release(nil), model.Released)
	e.token.take(plainQueue, 9)
	e.token.settle(plainQueue, got[2].Token, failure(nil), model.RolledBack)
	e.token.settle(plainQueue, got[1].Token, commit(nil), model.Committed)
	e.audit()
	e.token.take(plainQueue, 9)
	e.advance(tokenLock + time.Millisecond) // the last lock expires
	e.token.take(plainQueue, 9, "m0", "m2", "m3", "m4", "m5")
	e.audit()
}

func laterFirst(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "m0", "m1", "m2")
	far := e.dialog.target("m0")
	got := e.token.take(workQueue, 2, "m0", "m1")
	e.token.settle(workQueue, got[1].Token, commit(nil), model.Committed)
	e.equal("waiting", e.dialog.endpoint(far).Waiting, 2)
	e.audit()
	e.token.settle(workQueue, got[0].Token, failure(nil), model.RolledBack)
	e.equal("order", e.drainAll(workQueue), "[m0 m2]")
	e.equal("waiting", e.dialog.endpoint(far).Waiting, 0)
	e.dialog.end(far, 0)
	e.audit()
}

func lostReceive(e *env) {
	e.sendSession(plainQueue, "x", "x0", "x1")
	e.send(plainQueue, "m")
	e.h.LoseReply(1, 1) // the first call promotes what is due
	got := e.token.take(plainQueue, 9, "m", "x0", "x1")
	for _, d := range got {
		e.equal("counted", d.Unit.Messages[0].DeliveryCount, 0)
		e.token.settle(plainQueue, d.Token, commit(nil), model.Committed)
	}
	e.equal("nothing is left behind", e.snapshot(plainQueue).Readers, map[string]model.ReaderSnapshot{})
	e.audit()
}

func manyOfOneSession(e *env) {
	e.sendSession(plainQueue, "x", numbered("m", 500)...)
	var order []string
	for len(order) < 500 {
		got, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Max: 500, Top: 500})
		if err != nil || len(got) == 0 {
			e.t.Fatalf("after %d: %d, %v", len(order), len(got), err)
		}
		many := make([]model.TokenSettlement, len(got))
		for i := range got {
			many[i].Token = got[i].Token
		}
		order = append(order, deliveryNames(got)...)
		if _, err := e.h.Broker.SettleMany(e.ctx, plainQueue, many); err != nil {
			e.t.Fatal(err)
		}
	}
	e.equal("order", order, numbered("m", 500))
	e.audit()
}
