package brokertest

import (
	"fmt"
	"slices"
	"time"

	"parley/broker"
)

// modelSide is one side of a dialog.
type modelSide struct {
	queue     *modelQueue
	service   string
	far       *modelSide
	initiator bool
	handle    string // "" at the target until something arrived there
	group     string // lock name
	ended     bool   // END was called here
	erred     bool   // an Error arrived
	left      bool   // an EndDialog arrived
	sent      int64  // messages sent from here
	kept      int64  // messages that retention keeps here
	timer     time.Time
	expires   time.Time // end of the lifetime; zero: beyond the test
}

// canSend reports whether SEND is legal on s.
func (s *modelSide) canSend() bool { return !s.ended && !s.erred && !s.left && !s.over(s.queue.m.now) }

// say sends an application message from s, which must be able to send.
func (s *modelSide) say(id string) {
	msg := &modelMessage{id: id, kind: broker.KindApp, queue: s.far.queue, from: s.queue, to: s.far, seq: s.sent}
	s.sent++
	s.keep()
	msg.launch()
	s.queue.m.msgs[id] = msg
}

// flight returns a message to s that is in transmission, or nil.
func (s *modelSide) flight() *modelMessage {
	var found *modelMessage
	s.queue.all(func(o *modelMessage) {
		if o.to == s && o.fate == flying {
			found = o
		}
	})
	return found
}

// endedByDeadLetter stands for the Error of on_dead_letter: end, which discards nothing that was sent. It is not that Error's code, 127,
// because an application may end with that code too.
const endedByDeadLetter = -1

// end ends side s; its messages here are gone, and the far side is told unless it has left already.
func (s *modelSide) end(code int) {
	m := s.queue.m
	m.seen["end"]++
	s.ended, s.timer, s.kept = true, zeroTime, 0
	s.queue.all(func(o *modelMessage) {
		if o.to == s && (o.fate == waiting || o.fate == paused) {
			o.fate = dropped
		}
	})
	s.queue.forgetPause(s.group)
	s.queue.forgetState(s.group)
	s.queue.unblock(func(o *modelMessage) bool { return o.to == s })
	if s.erred || s.left {
		s.far.dropFlights()
		return
	}
	if s.sent == 0 && s.initiator {
		return // the initiator sent nothing, so the far side never knew of the conversation
	}
	if s.over(m.now) {
		return // the far side gets the Error for the expired lifetime instead
	}
	msg := &modelMessage{kind: broker.KindEndDialog, queue: s.far.queue, from: s.queue, to: s.far, seq: s.sent}
	if s.sent++; code != 0 {
		msg.kind = broker.KindError
	}
	if msg.launch(); code > 0 { // an Error travels the same way as the messages that it drops
		s.far.dropFlights()
	}
	m.system = append(m.system, msg)
}

// dropFlights drops what is in transmission to s.
func (s *modelSide) dropFlights() {
	s.queue.all(func(o *modelMessage) {
		if o.to == s && o.fate == flying {
			o.fate, o.raced = dropped, s.queue.m.reaping
		}
		sentInThisStep := o.fate == waiting && o.number == 0 && o.kind == broker.KindApp
		if o.to == s && sentInThisStep { // on a Cluster it is still in transmission
			o.raced = true
		}
	})
}

// move moves s to group.
func (s *modelSide) move(group string) {
	old := s.group
	s.group = group
	s.queue.forgetPause(old)
	s.queue.forgetState(old)
}

// zeroTime is no time at all: no timer armed.
var zeroTime time.Time

// keep counts one more retained message of s.
func (s *modelSide) keep() {
	if s != nil && s.queue.Retention && !s.ended {
		s.queue.m.seen["retained"]++
		s.kept++
	}
}

// mute reports whether s cannot send because its queue is off and retains sent messages (RT-7).
func (s *modelSide) mute() bool { return s.queue.Retention && !s.queue.status.CanSend() }

// levels are the priorities of the conversations of the random test: the two sides get separate priorities.
var levels = []broker.PriorityRule{
	{Name: "spare", Local: spareSvc, Level: 8},
	{Name: "work for spare", Local: workSvc, Remote: spareSvc, Level: 3},
}

// level is the priority of what s receives.
func (s *modelSide) level() int {
	for _, r := range levels {
		if s != nil && s.service == r.Local && (r.Remote == "" || r.Remote == s.far.service) {
			return r.Level
		}
	}
	return 5
}

// over reports whether the lifetime of s, which is that of the far side too, has ended: nothing more is sent or arrives (DG-11).
func (s *modelSide) over(now time.Time) bool { return !s.expires.IsZero() && !s.expires.After(now) }

// lapse gives s the lifetime-expired Error that was observed as got.
func (s *modelSide) lapse(got broker.Message) (*modelMessage, error) {
	m := s.queue.m
	msg := &modelMessage{kind: broker.KindError, queue: s.queue, to: s, seq: -1}
	switch {
	case !s.over(m.now):
		return nil, fmt.Errorf("an Error of %q at %v, its lifetime ends at %v", s.handle, m.now, s.expires)
	case s.erred && !s.ended:
		return nil, fmt.Errorf("a second Error of %q", s.handle)
	}
	m.seen["lifetime ended"]++
	msg.land()
	m.system = append(m.system, msg)
	return msg, msg.meet(got, s.group)
}

// beyond reports whether a timer of s that is due after that time would outlive the dialog (TM-6).
func (s *modelSide) beyond(after time.Duration) bool {
	return !s.expires.IsZero() && s.queue.m.now.Add(after).After(s.expires)
}

// fire fires the timer of s, which was observed as got.
func (s *modelSide) fire(got broker.Message) (*modelMessage, error) {
	m := s.queue.m
	if s.ended { // the timer fired just before a host crash or a dead letter ended the conversation
		msg := &modelMessage{kind: broker.KindDialogTimer, queue: s.queue, to: s, seq: -1, fate: dropped}
		m.system = append(m.system, msg)
		return msg, msg.meet(got, s.group)
	}
	if s.timer.IsZero() || s.timer.After(m.now) {
		return nil, fmt.Errorf("the timer of %q fired at %v, it is due at %v", s.handle, m.now, s.timer)
	}
	if o := s.pendingTimer(); o != nil {
		if !o.reaped {
			return nil, fmt.Errorf("a second timer message waits on %q", s.handle)
		}
		o.fate = dropped // the older timer message was released after this timer had fired
	}
	msg := &modelMessage{kind: broker.KindDialogTimer, queue: s.queue, to: s, seq: -1}
	m.seen["timer fired"]++
	s.timer = zeroTime
	msg.land()
	m.system = append(m.system, msg)
	return msg, msg.meet(got, s.group)
}

// cancelTimer disarms the timer of s, and withdraws a firing that still waits (TM-9).
func (s *modelSide) cancelTimer() {
	s.timer = zeroTime
	if firing := s.pendingTimer(); firing != nil {
		s.queue.m.seen["firing withdrawn"]++
		firing.fate = dropped
	}
}

// pendingTimer returns the timer message of s that nobody has received, or nil.
func (s *modelSide) pendingTimer() *modelMessage {
	for _, o := range s.queue.m.system {
		if o.to == s && o.kind == broker.KindDialogTimer && o.fate == waiting {
			return o
		}
	}
	return nil
}

// holdsUp reports whether a dead letter of s blocks its group.
func (s *modelSide) holdsUp() bool {
	return slices.ContainsFunc(s.queue.blocked[s.group], func(o *modelMessage) bool { return o.to == s })
}

// movable is why s cannot be moved to group from outside, or nil.
func (s *modelSide) movable(group string) error {
	m := s.queue.m
	switch {
	case s.queue.holder(s.group) != nil || s.queue.holder(group) != nil:
		m.seen["move from or to a group that is held"]++
		return broker.ErrGroupLocked
	case group != s.group && s.holdsUp():
		return broker.ErrParked
	case !s.queue.joins(s.service, group):
		m.seen["move to the group of another service"]++
		return broker.ErrMoveTarget
	}
	return nil
}
