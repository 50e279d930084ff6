package brokertest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// modelUnit is a unit that a reader holds.
type modelUnit struct {
	unit   *model.Unit
	reader *modelReader
	msgs   []*modelMessage
	trial  bool // its failure triggers no limit
}

// uncertain reports whether a message of u has an uncounted earlier attempt that may have crashed its host.
func (u *modelUnit) uncertain() bool {
	for _, m := range u.msgs {
		if m.uncertain > 0 {
			return true
		}
	}
	return false
}

// legal checks that msg may be delivered in u as got.
func (u *modelUnit) legal(msg *modelMessage, got broker.Message) error {
	q := u.reader.queue
	if err := msg.come(); err != nil {
		return err
	}
	switch {
	case msg.fate == paused && !msg.due.After(u.reader.queue.m.now):
	case msg.fate != waiting:
		return fmt.Errorf("handed out although it is %v", msg.fate)
	}
	if msg.lock() != u.unit.Group {
		return fmt.Errorf("it belongs to %q, not to %q", msg.lock(), u.unit.Group)
	}
	if msg.delivery-msg.spared >= q.MaxDelivery || q.Poison.On && !q.countsAll() && msg.poison-msg.spared >= q.Poison.Rollbacks {
		return errors.New("its count is at the limit")
	}
	if msg.reaped && q.countsAll() && got.PoisonCount <= q.rolled {
		msg.poison = got.PoisonCount // a receive has just reaped it; a dead reader's units may be counted in any order
	}
	if got.DeliveryCount != msg.delivery || q.Poison.On && got.PoisonCount != msg.poison {
		return fmt.Errorf("counts %d/%d, want %d/%d", got.DeliveryCount, got.PoisonCount, msg.delivery, msg.poison)
	}
	if msg.expired() {
		return fmt.Errorf("its time to live was over at %v", msg.end())
	}
	if got.Priority != msg.to.level() {
		return fmt.Errorf("priority %d, want %d", got.Priority, msg.to.level())
	}
	if msg.kind == broker.KindApp && (string(got.Body) != strings.TrimSuffix(msg.id, redCopy) || msg.to != nil && got.MessageSeq != msg.seq) {
		return fmt.Errorf("body %q, sequence %d; want %q, %d", got.Body, got.MessageSeq, msg.id, msg.seq)
	}
	return nil
}

// ordered checks invariant 5: u's messages of each conversation are a prefix of its unresolved messages in receive
// order, and conversations are not interleaved.
func (u *modelUnit) ordered() error {
	seen := map[any]bool{}
	for i := 0; i < len(u.msgs); {
		stream := u.msgs[i].stream()
		if stream == nil {
			return nil
		}
		if seen[stream] {
			return errors.New("conversations are mixed")
		}
		seen[stream] = true
		for _, want := range u.reader.queue.unresolved(stream) {
			if i == len(u.msgs) || u.msgs[i].stream() != stream {
				break
			}
			if u.msgs[i] != want {
				return fmt.Errorf("%v comes before %v", u.msgs[i], want)
			}
			i++
		}
	}
	return nil
}

// settle applies settlement st to u and returns the expected consequence.
func (u *modelUnit) settle(st model.Settlement) model.Consequence {
	u.drop()
	u.trial = st.Trial
	if st.Verdict == model.VerdictCommit {
		return u.commit(st.Effects)
	}
	u.reader.queue.m.committed()
	switch st.Verdict {
	case model.VerdictDefer:
		u.msgs[0].defers()
		return model.Deferred
	case model.VerdictRollback:
		return u.rollback(st.Pause)
	case model.VerdictDeadLetter:
		for _, msg := range u.msgs {
			msg.bury()
		}
		return model.DeadLettered
	default:
		u.giveBack()
		return model.Released
	}
}

// drop takes u out of its slot.
func (u *modelUnit) drop() {
	slot := &u.reader.slots[u.unit.Slot]
	*slot = slices.DeleteFunc(*slot, func(o *modelUnit) bool { return o == u })
}

// giveBack releases u's messages uncounted, and reports whether any of them waits again. A conversation keeps only one
// unreceived timer message (SM-11).
func (u *modelUnit) giveBack() (waits bool) {
	for _, msg := range u.msgs {
		if msg.fate != held {
			continue
		}
		msg.unit, msg.fate = nil, waiting
		if msg.aside {
			msg.fate = deferred
		}
		if msg.kind == broker.KindDialogTimer && msg.otherTimer() {
			u.reader.queue.m.seen["two timers are one"]++
			msg.fate = dropped
		}
		waits = waits || msg.fate == waiting
	}
	return waits
}

func (u *modelUnit) commit(effects []model.Effect) model.Consequence {
	m := u.reader.queue.m
	switch u.refuses(effects) {
	case locked:
		m.seen["commit refused: locked"]++
		m.returns = append(m.returns, func() { u.giveBack() })
		return model.Refused
	case illegal:
		m.seen["commit refused: illegal"]++
		m.returns = append(m.returns, func() { u.rollback(-1) })
		return model.Refused
	}
	dead := singles(u, effects)
	u.setAside(effects)
	retried := u.retryAlone(effects)
	for _, msg := range u.msgs {
		if !slices.Contains(dead, msg) && !slices.Contains(retried, msg) && msg.fate != deferred {
			msg.to.keep()
			msg.unit, msg.fate = nil, done
		}
	}
	for _, e := range effects {
		u.effect(e)
	}
	for range dead {
		m.seen["single dead letter"]++
		if len(u.msgs) > len(dead) {
			m.seen["single dead letter of several"]++
		}
	}
	m.singles = append(m.singles, dead...)
	return model.Committed
}

// singles is the messages of u that effects dead-letter, in their order.
func singles(u *modelUnit, effects []model.Effect) (dead []*modelMessage) {
	for i, e := range effects {
		if e.Kind == model.EffectDeadLetter && !slices.Contains(dead, u.msgs[e.Index]) && !deferredLater(effects[i:], e.Index) {
			dead = append(dead, u.msgs[e.Index])
		}
	}
	return dead
}

// refusal says why a commit is rejected.
type refusal uint8

const (
	agreed  refusal = iota
	locked          // a reader holds a group that an effect would change: no fault of the unit
	illegal         // an effect cannot be done: the unit has failed
)

// refuses reports whether one of the effects is impossible. Groups that other units of the same turn hold count as
// locked for the whole turn.
func (u *modelUnit) refuses(effects []model.Effect) refusal {
	m := u.reader.queue.m
	foreign := func(group string) bool { return group != u.unit.Group && m.busy[group] }
	parks, moved := map[*modelSide]bool{}, map[*modelSide]bool{} // by earlier effects
	for _, e := range effects {
		s := m.side(e.Conversation)
		if e.Kind == model.EffectDefer && u.msgs[e.Index].to != nil && deferredLater(effects, e.Index) {
			return illegal
		}
		if e.Kind == model.EffectDeadLetter && u.reader.queue.AfterDeadLetter() == "park" {
			if to := u.msgs[e.Index].to; to != nil {
				if parks[to] = true; moved[to] {
					m.seen["dead letter of what the unit moved"]++
					return illegal
				}
			}
		}
		switch {
		case e.Kind == model.EffectBegin:
			if !u.reader.queue.joins(e.From, "g:"+e.Group) {
				m.seen["begin in the group of another service"]++
				return illegal
			}
		case s == nil:
		case s.ended, e.Kind == model.EffectSend && (!s.canSend() || s.mute()):
			return illegal
		case e.Kind != model.EffectSend && foreign(s.group), e.Kind == model.EffectMove && foreign("g:"+e.Group):
			return locked
		case e.Kind == model.EffectTimer && s.beyond(e.After):
			m.seen["timer beyond the lifetime"]++
			return illegal
		case e.Kind == model.EffectMove && "g:"+e.Group != s.group && (s.holdsUp() || parks[s]):
			m.seen["move of a parked conversation"]++
			return illegal
		case e.Kind == model.EffectMove && !s.queue.joins(s.service, "g:"+e.Group):
			m.seen["move to the group of another service"]++
			return illegal
		case e.Kind == model.EffectMove:
			moved[s] = "g:"+e.Group != s.group
		}
	}
	return agreed
}

func (u *modelUnit) effect(e model.Effect) {
	m := u.reader.queue.m
	s := m.side(e.Conversation)
	m.seen[fmt.Sprintf("effect %d", e.Kind)]++
	switch e.Kind {
	case model.EffectSend:
		s.say(e.Message.MessageID)
	case model.EffectSendTo:
		m.queues[e.Queue].send(u.reader.queue, e.Message)
	case model.EffectBegin:
		m.begin(e.From, e.Conversation, "g:"+e.Group, e.Lifetime)
	case model.EffectEnd:
		s.end(e.Code)
	case model.EffectMove:
		s.move("g:" + e.Group)
	case model.EffectTimer:
		s.timer = m.now.Add(e.After)
	case model.EffectCancelTimer:
		s.cancelTimer()
	case model.EffectPutState, model.EffectDeleteState:
		u.reader.queue.put(u.unit.Group, e.Key, string(e.Value))
	}
}

// rollback counts a failure of u and decides what follows: dead letter before OFF, OFF before a pause.
func (u *modelUnit) rollback(wait time.Duration) model.Consequence {
	m := u.reader.queue.m
	q := u.reader.queue
	m.seen["rollback"]++
	if u.uncertain() {
		m.seen["rollback of an uncertain unit"]++
	}
	for _, msg := range u.msgs {
		msg.failed++
	}
	alive, trip := u.count(0)
	waits := u.giveBack()
	switch {
	case trip && q.trip():
		return model.QueueTurned
	case trip:
		return model.RolledBack
	case alive == 0:
		return model.DeadLettered
	}
	if wait < 0 {
		wait = q.Retry.Initial // the random test uses a multiplier of 1 and no jitter
	}
	if wait > 0 && waits {
		u.pause(m.now.Add(wait))
	}
	return model.RolledBack
}

// isAnotherCrash reports whether the death of u's reader counts for its queue. Leases that were open at the last counted crash belong to that.
func (u *modelUnit) isAnotherCrash() bool {
	q := u.reader.queue
	if !u.reader.leaseEnd.After(q.crashLastsUntil) && u.msgs[0].failedAt.Before(q.crashedAt) {
		return false
	}
	q.crashedAt, q.crashLastsUntil = q.m.now, time.Time{}
	for _, r := range q.readers {
		if r.leaseEnd.After(q.crashLastsUntil) {
			q.crashLastsUntil = r.leaseEnd
		}
	}
	return true
}

// count adds one failure to every message of u, plus its uncertain attempts if convert is above 0. It returns how many messages did not
// become dead letters, and whether one of those is at the limit. A unit of several messages triggers no limit.
func (u *modelUnit) count(convert int) (alive int, trip bool) {
	m := u.reader.queue.m
	q, several := u.reader.queue, len(u.msgs) > 1 || u.trial
	if u.trial {
		m.seen["failure on trial"]++
	} else if several {
		m.seen["failure of a unit of several"]++
	}
	if q.countsAll() && !u.trial && (convert == 0 || u.isAnotherCrash()) {
		m.seen["rollback counted for the whole queue"]++
		q.rolled++
	}
	for _, msg := range u.msgs {
		n := 1
		if convert > 0 {
			m.seen["uncertain deaths become certain"] += msg.uncertain
			n, msg.guessed, msg.uncertain = n+msg.uncertain, msg.guessed+msg.uncertain, 0
		}
		msg.delivery += n
		msg.failedAt = m.now
		if msg.expired() {
			msg.expire()
			continue
		}
		if q.Poison.On && !u.trial {
			msg.poison += n
		}
		if q.countsAll() {
			msg.poison = q.rolled
		}
		if several {
			msg.spared++
			alive++
			continue
		}
		if msg.delivery >= q.MaxDelivery {
			m.seen["dead letter at the limit"]++
			msg.bury()
			continue
		}
		alive++
		trip = trip || q.Poison.On && msg.poison >= q.Poison.Rollbacks
	}
	return alive, trip
}

func (u *modelUnit) pause(due time.Time) {
	u.reader.queue.m.seen["pause"]++
	if u.unit.Group != "" {
		u.reader.queue.pauses[u.unit.Group] = due
		return
	}
	for _, msg := range u.msgs {
		if msg.fate == waiting {
			msg.fate, msg.due = paused, due
		}
	}
}
