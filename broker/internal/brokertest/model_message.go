package brokertest

import (
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// fate is what became of a message.
type fate uint8

const (
	flying    fate = iota // in transmission
	waiting               // arrived; can be taken when its group is free and in no backoff
	held                  // in a unit
	paused                // a plain message in its backoff
	scheduled             // its time has not come
	dead                  // in the dead-letter queue
	done                  // consumed by a commit
	dropped               // its conversation ended here
	deferred              // deferred, to be received by its number
	refused               // in the transfer dead-letter queue of its source
)

func (f fate) String() string {
	return [...]string{"flying", "waiting", "held", "paused", "scheduled", "dead", "done", "dropped", "deferred", "refused"}[f]
}

// modelMessage is a message.
type modelMessage struct {
	id      string
	kind    broker.Kind
	queue   *modelQueue // where it goes
	from    *modelQueue // where it came from; nil: from outside
	to      *modelSide  // nil: no dialog
	session string
	seq     int64 // of its conversation and direction
	ref     string
	number  int64 // its sequence number in the queue; 0 until observed
	ticket  int64 // the number by which it can be cancelled while scheduled
	fate    fate
	order   int64     // place among the arrivals of its queue: number, or a guess until that is known
	due     time.Time // end of its backoff, also as a dead letter, or its scheduled arrival
	delay   time.Duration
	ttl     time.Duration
	landed  time.Time // when it was enqueued
	expires time.Time // end of its own time to live; zero: never
	lapsed  bool      // it was dead-lettered because it expired
	aside   bool      // it was deferred: it is no longer ordered, and is deferred again whenever it is released
	unit    *modelUnit

	forwarded bool // it was forwarded from the queue from to queue
	unheard   bool // its queue rejected it, and so does not know its id
	reaped    bool // its reader has just crashed
	told      bool // a crash has just caused it; if another crash turned its queue OFF in the same pass, it may not have arrived
	raced     bool // its conversation ended in this step, which drops it unless it was transmitted before

	delivery, poison, uncertain int // as they must be stored
	failed, guessed             int // attempts that really failed or crashed; and uncertain ones that were counted
	spared                      int // counted failures in units of several messages, which trigger no limit

	failedAt time.Time // of its last failed or uncertain attempt
}

// blamed reports whether an attempt at msg failed, or may have died, since it was last settled.
func (msg *modelMessage) blamed() bool { return msg.delivery > 0 || msg.uncertain > 0 }

// lock is the lock name of msg's group, "" for a plain message.
func (msg *modelMessage) lock() string {
	switch {
	case msg.aside:
		return ""
	case msg.to != nil:
		return msg.to.group
	case msg.session != "":
		return "s:" + msg.session
	}
	return ""
}

func (msg *modelMessage) String() string {
	if msg.kind == broker.KindApp {
		return fmt.Sprintf("%s (%v)", msg.id, msg.fate)
	}
	return fmt.Sprintf("%c to %s (%v)", msg.kind, msg.to.handle, msg.fate)
}

// stream names the sequence msg belongs to: its conversation and direction, its session, or "" for none.
func (msg *modelMessage) stream() any {
	if msg.to != nil {
		return msg.to
	}
	if msg.session != "" && !msg.aside {
		return msg.session
	}
	return nil
}

// land lets msg arrive.
func (msg *modelMessage) land() {
	q := msg.queue
	if msg.to == nil && q.next() != nil && !msg.behindBacklog() {
		msg.goOn()
		return
	}
	q.arrived++
	msg.order, msg.fate = unseen+q.arrived, waiting
	msg.live()
	if msg.to == nil {
		return
	}
	if msg.to.ended {
		msg.fate = dropped
		return
	}
	switch msg.kind {
	case broker.KindError:
		msg.to.erred = true
	case broker.KindEndDialog:
		msg.to.left = true
	}
}

// launch sends msg on its way: straight to its queue when that takes it and nothing older of its conversation waits.
func (msg *modelMessage) launch() {
	m := msg.queue.m
	msg.told = m.reaping
	if msg.queue.status.CanSend() && msg.to.flight() == nil {
		msg.land()
		return
	}
	m.seen["sent by transmission"]++
	msg.fate = flying
}

// unseen is greater than any sequence number.
const unseen = 1 << 40

// schedule has msg arrive at due.
func (msg *modelMessage) schedule(due time.Time) {
	msg.queue.m.seen["delay"]++
	msg.fate, msg.due = scheduled, due
}

// promote lets a scheduled message arrive.
func (msg *modelMessage) promote() error {
	m := msg.queue.m
	if msg.due.After(m.now) {
		return fmt.Errorf("%v arrived at %v, its time is %v", msg, m.now, msg.due)
	}
	m.seen["scheduled message arrived"]++
	msg.land()
	return nil
}

// come lets msg arrive if it has not yet.
func (msg *modelMessage) come() error {
	switch {
	case msg.fate == flying && msg.delay > 0 && msg.due.After(msg.queue.m.now):
		return msg.promote() // which reports that it is early
	case msg.fate == flying, msg.fate == dropped && msg.raced:
		return msg.arrive()
	case msg.fate == scheduled:
		return msg.promote()
	}
	return nil
}

// never stands in for the sequence number of a message that will not be stored.
const never = -1

// meet records what the model cannot predict from a delivered message: where it is stored, and its conversation handle.
func (msg *modelMessage) meet(got broker.Message, group string) error {
	if msg.number != 0 && msg.number != got.SequenceNumber {
		return fmt.Errorf("%v had sequence number %d, has %d", msg, msg.number, got.SequenceNumber)
	}
	msg.ref, msg.number = got.Ref, got.SequenceNumber
	if msg.to == nil {
		return nil
	}
	if msg.to.handle == "" {
		msg.to.handle, msg.to.group = got.Conversation, group
	}
	if msg.to.handle != got.Conversation {
		return fmt.Errorf("%v came on conversation %q, want %q", msg, got.Conversation, msg.to.handle)
	}
	return nil
}

// arrive lets a message in transmission arrive: after all older ones of its conversation, and not while the queue is off.
func (msg *modelMessage) arrive() error {
	if !msg.queue.status.CanSend() && !msg.queue.reaped {
		return fmt.Errorf("%v arrived although the queue is off", msg)
	}
	var err error
	msg.queue.all(func(o *modelMessage) {
		if msg.to != nil && o.to == msg.to && o.fate == flying && o.seq < msg.seq && !(o.to.ended && o.kind != broker.KindApp) {
			err = fmt.Errorf("%v arrived before %v", msg, o)
		}
	})
	msg.queue.m.seen["transmission arrived"]++
	msg.land()
	return err
}

// agree compares one message with its row.
func (msg *modelMessage) agree(row model.StoredMessage) error {
	stored := row.Place != ""
	switch msg.fate {
	case done:
		if stored {
			return fmt.Errorf("%v is still stored: %s", msg, rowName(row))
		}
		return nil
	case refused:
		if stored {
			return fmt.Errorf("%v did not take %v, and has it: %s", msg.queue.Name, msg, rowName(row))
		}
		return nil
	case dropped:
		if stored && !row.Ended {
			return fmt.Errorf("%v, but it still counts: %s", msg, rowName(row))
		}
		return nil
	case flying:
		return nil
	}
	if !stored {
		return fmt.Errorf("%v is lost", msg)
	}
	if !slices.Contains(placesOf(msg), row.Place) {
		return fmt.Errorf("%v is found %s", msg, row.Place)
	}
	if msg.fate == held && row.Holder != msg.unit.reader.r.Name() {
		return fmt.Errorf("%v is held by %q, want %q", msg, row.Holder, msg.unit.reader.r.Name())
	}
	if msg.fate == dead {
		if msg.lapsed && row.DeliveryCount != msg.delivery {
			return fmt.Errorf("%v expired after %d deliveries, its dead letter says %d", msg, msg.delivery, row.DeliveryCount)
		}
		return nil
	}
	got := fmt.Sprint(row.DeliveryCount, row.PoisonCount, row.Uncertain)
	if !msg.queue.Poison.On {
		row.PoisonCount = 0
		got = fmt.Sprint(row.DeliveryCount, 0, row.Uncertain)
	}
	if want := fmt.Sprint(msg.delivery, msg.poison, msg.uncertain); got != want {
		return fmt.Errorf("%v has counts %s, want %s", msg, got, want)
	}
	if msg.delivery > msg.failed+msg.guessed || msg.failed > msg.delivery+msg.uncertain {
		return fmt.Errorf("%v failed %d times, counted %d (%d guessed, %d uncertain)",
			msg, msg.failed, msg.delivery, msg.guessed, msg.uncertain)
	}
	return nil
}

// placesOf is where a message with that fate may be stored.
func placesOf(msg *modelMessage) []model.Place {
	switch msg.fate {
	case held:
		return []model.Place{model.PlaceHeld}
	case paused:
		return []model.Place{model.PlaceRetry}
	case scheduled:
		return []model.Place{model.PlaceScheduled}
	case dead:
		return []model.Place{model.PlaceDead}
	case deferred:
		return []model.Place{model.PlaceDeferred}
	}
	if msg.lock() == "" {
		return []model.Place{model.PlaceUnread, model.PlaceBack}
	}
	if _, pausing := msg.queue.pauses[msg.lock()]; pausing {
		return []model.Place{model.PlaceUnread, model.PlaceBacklog, model.PlaceRetry}
	}
	return []model.Place{model.PlaceUnread, model.PlaceBacklog}
}

// bury makes msg a dead letter, which may block its group or end its conversation.
func (msg *modelMessage) bury() {
	m := msg.queue.m
	msg.unit, msg.fate, msg.due = nil, dead, zeroTime
	if msg.to != nil && msg.to.ended { // this same unit ended the conversation
		return
	}
	switch q := msg.queue; {
	case q.AfterDeadLetter() == "park" && msg.lock() != "":
		m.seen["dead letter parks"]++
		q.blocked[msg.lock()] = append(q.blocked[msg.lock()], msg)
	case q.OnDeadLetter == "end" && msg.to != nil:
		m.seen["dead letter ends its conversation"]++
		msg.to.end(endedByDeadLetter)
	}
}

// blocks reports whether msg blocks its group.
func (msg *modelMessage) blocks() bool {
	return slices.Contains(msg.queue.blocked[msg.lock()], msg)
}

// resubmit resubmits a dead letter as number: at its old position if it parked its group, else at the tail.
func (msg *modelMessage) resubmit(number int64) {
	m := msg.queue.m
	m.seen["resubmit"]++
	inPlace := msg.blocks()
	if inPlace {
		m.seen["resubmit in the old place"]++
	} else {
		msg.order = number
	}
	msg.queue.unblock(func(o *modelMessage) bool { return o == msg })
	if msg.to == nil && msg.queue.next() != nil && !inPlace && !msg.behindBacklog() {
		msg.goOn()
		return
	}
	msg.fate, msg.number, msg.ref, msg.lapsed = waiting, number, "", false
	msg.aside = false
	msg.live()
	msg.delivery, msg.poison, msg.uncertain, msg.failed, msg.guessed, msg.spared = 0, 0, 0, 0, 0, 0
}

// otherTimer reports whether a timer of msg's conversation other than msg waits.
func (msg *modelMessage) otherTimer() bool {
	return slices.ContainsFunc(msg.queue.m.system, func(o *modelMessage) bool {
		return o != msg && o.to == msg.to && o.kind == msg.kind && o.fate == waiting
	})
}

// live starts msg's time to live.
func (msg *modelMessage) live() {
	msg.landed, msg.expires = msg.queue.m.now, zeroTime
	if msg.ttl > 0 {
		msg.expires = msg.landed.Add(msg.ttl)
	}
}

// end is when msg expires: at the end of its own time to live or of what is now the default of its queue; zero: never.
func (msg *modelMessage) end() time.Time {
	if byDefault := msg.landed.Add(msg.queue.DefaultTTL); msg.to == nil && msg.queue.DefaultTTL > 0 && (msg.ttl == 0 || byDefault.Before(msg.expires)) {
		return byDefault
	}
	return msg.expires
}

// expired reports whether the time to live of msg is over.
func (msg *modelMessage) expired() bool {
	return !msg.end().IsZero() && !msg.end().After(msg.queue.m.now)
}

// expire applies the expiry of an unlocked message. It never parks a group.
func (msg *modelMessage) expire() {
	m := msg.queue.m
	m.seen["expired"]++
	msg.unit, msg.fate = nil, done
	if msg.queue.DeadLetterTTL {
		m.seen["expired and dead-lettered"]++
		msg.fate, msg.lapsed, msg.due = dead, true, zeroTime
	}
	msg.queue.forgetPause(msg.lock())
}
