package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// editingRules are about messages that an operator replaces by others.
var editingRules = []test{
	{"an edited message is a new one, and the old one is kept and names it", editWaiting},
	{"a dead letter is edited once, and does not go back beside its edit", editDead},
	{"an edited message of a session that stands still is in its old place", editParked},
	{"what a message keeps cannot be edited, and then nothing has happened", editLocked},
	{"an edit whose replies are lost happens once", func(e *env) {
		seqs := e.send(plainQueue, "m0", "m1")
		e.h.LoseReply(0, 1)
		e.edit(plainQueue, seqs[0], broker.Outgoing{Body: []byte("a")})
		e.h.LoseReply(1, 1)
		e.edit(plainQueue, seqs[1], broker.Outgoing{Body: []byte("b")})
		e.equal("ready and dead", []any{e.queue(plainQueue).Counts.Ready, len(e.dead(plainQueue))}, []any{2, 2})
		e.audit()
	}},
}

func (e *env) edit(path string, seq int64, m broker.Outgoing) model.Receipt {
	e.t.Helper()
	r, err := e.h.Broker.EditMessage(e.ctx, path, seq, m)
	if err != nil {
		e.t.Fatalf("edit %d of %s: %v", seq, path, err)
	}
	return r
}

func editWaiting(e *env) {
	m := message("m")
	m.TTL = time.Hour
	rs, err := e.h.Broker.Send(e.ctx, plainQueue, m)
	if err != nil {
		e.t.Fatal(err)
	}
	e.status(plainQueue, broker.QueueDisabled)
	r := e.edit(plainQueue, rs[0].SequenceNumber, broker.Outgoing{Body: []byte("mended"), Properties: map[string]string{"k": "v"}})
	all, err := e.h.Broker.Peek(e.ctx, plainQueue, 0, 10)
	if err != nil || len(all) != 1 {
		e.t.Fatalf("%d messages, %v", len(all), err)
	}
	e.equal("it is", []any{all[0].SequenceNumber, all[0].MessageID, string(all[0].Body), all[0].Properties["k"], all[0].Resubmitted, all[0].ExpiresAt.Sub(all[0].EnqueuedAt)},
		[]any{r.SequenceNumber, r.MessageID, "mended", "v", 1, time.Hour})
	d := e.dead(plainQueue)
	e.equal("the old one", []any{len(d), d[0].MessageID, d[0].SequenceNumber, d[0].Dead.Reason, d[0].Dead.Description},
		[]any{1, "m", 1, model.ReasonEdited, "message 2 stands for it"})
	e.equal("events", len(e.events(plainQueue, "message_edited")), 1)
	e.audit()
	_, err = e.h.Broker.EditMessage(e.ctx, plainQueue, 99, broker.Outgoing{})
	e.wantErr("what is not there", err, broker.ErrUnknownMessage)
}

func editDead(e *env) {
	path := broker.FormatDeadLetterPath(plainQueue)
	seqs := e.send(plainQueue, "m0", "m1")
	e.bury(plainQueue, seqs...)
	e.edit(path, seqs[0], broker.Outgoing{Body: []byte("mended")})
	e.equal("it says why it died", e.dead(plainQueue)[0].Dead.Description, "message 3 stands for it; before it was R1: ")
	_, err := e.h.Broker.EditMessage(e.ctx, path, seqs[0], broker.Outgoing{})
	e.wantErr("again", err, broker.ErrResubmitted)
	r, err := e.h.Broker.Resubmit(e.ctx, plainQueue, seqs[0])
	e.wantErr("as it was", err, broker.ErrResubmitted)
	e.equal("it names the edit", r.SequenceNumber, 3)
	job := e.plan(plainQueue)
	back, refused, err := e.resubmitMany(e.ctx, &job, model.ResubmitOptions{}, nil)
	e.equal("with all others", []any{back, len(refused), err}, []any{seqs[1:], 0, nil})
	e.equal("ready", e.queue(plainQueue).Counts.Ready, 2)
	e.audit()
}

func editParked(e *env) {
	e.parking.on()
	seqs := e.sendSession(workQueue, "a", "m0", "m1")
	r := e.edit(workQueue, seqs[0], broker.Outgoing{SessionID: "a", Body: []byte("mended")})
	w := e.open(workQueue, 1)
	for _, id := range []string{r.MessageID, "m1"} {
		u := w.receive().Units[0]
		e.equal("in order", u.Messages[0].MessageID, id)
		w.commit(u)
	}
	e.parking.released()
}

func editLocked(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "talk")
	talk := e.stored(workQueue, "talk").SequenceNumber
	seqs := e.sendSession(workQueue, "a", "m")
	later := message("later")
	later.Delay = time.Hour
	rs, err := e.h.Broker.Send(e.ctx, workQueue, later)
	if err != nil {
		e.t.Fatal(err)
	}
	for what, edit := range map[string]struct {
		seq  int64
		m    broker.Outgoing
		want error
	}{
		"a conversation":  {talk, broker.Outgoing{}, broker.ErrLockedHeader},
		"another session": {seqs[0], broker.Outgoing{SessionID: "b"}, broker.ErrLockedHeader},
		"another type":    {seqs[0], broker.Outgoing{SessionID: "a", Type: "t"}, broker.ErrLockedHeader},
		"an id":           {seqs[0], broker.Outgoing{SessionID: "a", MessageID: "x"}, broker.ErrLockedHeader},
		"a scheduled one": {rs[0].SequenceNumber, broker.Outgoing{}, broker.ErrLockedHeader},
		"the system's":    {seqs[0], broker.Outgoing{SessionID: "a", Properties: map[string]string{"parley.x": "1"}}, broker.ErrReservedProperty},
		"too large":       {seqs[0], broker.Outgoing{SessionID: "a", Body: make([]byte, 1<<20)}, broker.ErrMessageSize},
	} {
		_, err := e.h.Broker.EditMessage(e.ctx, workQueue, edit.seq, edit.m)
		e.wantErr(what, err, edit.want)
	}
	e.equal("dead", len(e.dead(workQueue)), 0)
	e.audit()
}
