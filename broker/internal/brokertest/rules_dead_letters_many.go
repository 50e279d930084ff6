package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// manyDeadLetterRules test walks over all dead letters of a queue.
var manyDeadLetterRules = []test{
	{"a walk tells dead letters in the order of their numbers, from any of them, and what came later stays out", walkInOrder},
	{"a walk judges without bodies, and tells those that are wanted whole", walkWanted},
	{"dead letters are deleted when their time is over, and counted (BT-1)", keptForAnHour},
	{"a walk goes over pages, whatever the size of the bodies", walkPages},
}

// bury makes dead letters of messages, in the order of seqs.
func (e *env) bury(queue string, seqs ...int64) {
	e.t.Helper()
	for _, seq := range seqs {
		if err := e.h.Broker.DeadLetterMessage(e.ctx, queue, seq, fmt.Sprint("R", seq%2), ""); err != nil {
			e.t.Fatal(err)
		}
	}
}

// walk returns the names of the dead letters that a walk visits.
func (e *env) walk(queue string, w model.DeadLetterWalk) []string {
	e.t.Helper()
	names := []string{}
	err := e.h.Broker.WalkDead(e.ctx, queue, w, func(m *broker.Message) bool {
		names = append(names, m.MessageID)
		return true
	})
	if err != nil {
		e.t.Fatal(err)
	}
	return names
}

func walkInOrder(e *env) {
	seqs := e.send(plainQueue, numbered("m", 5)...)
	e.bury(plainQueue, seqs[3], seqs[0], seqs[2])
	plan, err := e.h.Broker.PlanPurge(e.ctx, broker.FormatDeadLetterPath(plainQueue))
	if err != nil {
		e.t.Fatal(err)
	}
	e.bury(plainQueue, seqs[1], seqs[4])
	e.equal("all", e.walk(plainQueue, model.DeadLetterWalk{}), "[m0 m1 m2 m3 m4]")
	e.equal("from the third", e.walk(plainQueue, model.DeadLetterWalk{From: seqs[2]}), "[m2 m3 m4]")
	e.equal("those that were there", e.walk(plainQueue, model.DeadLetterWalk{Last: plan.Last}), "[m0 m2 m3]")
	e.equal("two", e.walk(plainQueue, model.DeadLetterWalk{Most: 2}), "[m0 m1]")
	e.equal("none", e.walk(sinkQueue, model.DeadLetterWalk{Bodies: true}), "[]")
	e.wantErr("of no queue", e.h.Broker.WalkDead(e.ctx, "nowhere", model.DeadLetterWalk{}, nil), broker.ErrUnknownEntity)
	told := 0
	err = e.h.Broker.WalkDead(e.ctx, plainQueue, model.DeadLetterWalk{}, func(*broker.Message) bool { told++; return told < 3 })
	e.equal("until it is enough", []any{told, err}, []any{3, nil})
}

func walkWanted(e *env) {
	c := e.dialog.begin()
	e.dialog.say(c, "d")
	for i, body := range []string{"", "four", "\x00\xff"} {
		m := message(fmt.Sprint("m", i))
		m.Body = []byte(body)
		if _, err := e.h.Broker.Send(e.ctx, workQueue, m); err != nil {
			e.t.Fatal(err)
		}
	}
	for _, id := range []string{"d", "m0", "m1", "m2"} {
		e.bury(workQueue, e.stored(workQueue, id).SequenceNumber)
	}
	for _, whole := range []bool{false, true} {
		i, list := 0, e.dead(workQueue)
		err := e.h.Broker.WalkDead(e.ctx, workQueue, model.DeadLetterWalk{Bodies: whole}, func(m *broker.Message) bool {
			want := list[i]
			if !whole {
				want.Omitted, want.Body = len(want.Body), nil
				want.Validation, want.Service, want.FarService, want.Contract = "", "", "", "" // a walk does not look these up
				want.Priority = m.Priority
			}
			e.equal("why it died", *m.Dead, *want.Dead)
			m.Dead = want.Dead
			e.equal(fmt.Sprintf("%s, whole %v", want.MessageID, whole), *m, want)
			i++
			return true
		})
		e.equal("told", []any{i, err}, []any{len(list), nil})
	}
	large := func(m *broker.Message) bool { return m.Body == nil && m.Size() >= 2 }
	e.equal("chosen by size", e.walk(workQueue, model.DeadLetterWalk{Wanted: large, Bodies: true, From: 1}), "[m1 m2]")
	e.equal("the first of them", e.walk(workQueue, model.DeadLetterWalk{Wanted: large, Most: 1}), "[m1]")
}

func walkPages(e *env) {
	const many = 1100
	msgs := make([]broker.Outgoing, many)
	for i := range msgs {
		msgs[i] = broker.Outgoing{MessageID: fmt.Sprint("m", i)}
		if i < 12 {
			msgs[i].Body = make([]byte, 1<<20) // a few of these are more than a page may hold
		}
	}
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.MaxMessageSize = 2 << 20 })
	w := e.open(plainQueue, 1)
	w.top = many
	for i := 0; i < many; i += 100 {
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, msgs[i:i+100]...); err != nil {
			e.t.Fatal(err)
		}
	}
	for range many {
		w.want(model.DeadLettered, deadLetter(w.receive().Units[0]))
	}
	for _, bodies := range []bool{false, true} {
		next, bytes := 0, 0
		err := e.h.Broker.WalkDead(e.ctx, plainQueue, model.DeadLetterWalk{Bodies: bodies}, func(m *broker.Message) bool {
			if m.MessageID != fmt.Sprint("m", next) {
				e.t.Fatalf("number %d is %s", next, m.MessageID)
			}
			next++
			bytes += m.Size()
			return true
		})
		e.equal("all pages", []any{next, bytes, err}, []any{many, 12 << 20, nil})
	}
}

func keptForAnHour(e *env) {
	path := broker.FormatDeadLetterPath(plainQueue)
	e.bury(plainQueue, e.send(plainQueue, "early")...)
	e.advance(time.Hour)
	e.equal("kept for ever", len(e.dead(plainQueue)), 1)
	e.alter(plainQueue, func(q *broker.QueueSettings) { q.KeepDead = time.Hour })
	e.advance(0)
	e.equal("an older one, when that is altered", len(e.dead(plainQueue)), 0)

	e.bury(plainQueue, e.send(plainQueue, numbered("m", 450)...)...)
	e.advance(time.Hour - time.Second)
	e.bury(plainQueue, e.send(plainQueue, "late")...)
	held := e.token.take(path, 1, "m0")[0]
	e.equal("not before", len(e.dead(plainQueue)), 451)
	e.advance(time.Second)
	e.equal("what is held stays", e.walk(plainQueue, model.DeadLetterWalk{}), "[m0 late]")
	e.token.settle(path, held.Token, release(held.Unit), model.Released)
	e.advance(2 * time.Second)
	e.equal("until it is given back", e.walk(plainQueue, model.DeadLetterWalk{}), "[late]")
	counted := int64(0)
	for _, ev := range e.events(plainQueue, "dead_letters_forgotten") {
		counted += ev.Fields["messages"].(int64)
	}
	e.equal("counted", counted, 451)
	e.audit()
}
