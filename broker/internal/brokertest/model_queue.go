package brokertest

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// modelQueue is a queue.
type modelQueue struct {
	broker.QueueSettings
	m       *brokerModel
	status  broker.QueueStatus
	pauses  map[string]time.Time         // lock name → when its backoff ends
	blocked map[string][]*modelMessage   // lock name → dead letters that park it
	states  map[string]map[string]string // lock name → state of the group
	once    map[string]int               // lock name → the group's best priority since it began waiting
	readers []*modelReader               // registered, alive or not
	arrived int64                        // messages that ever arrived
	trips   int                          // times that poison turned it OFF
	unsure  bool                         // several readers crashed, and the order of counting decides whether the queue is OFF
	rolled  int                          // rollbacks since the last commit, for poison handling with scope: queue
	reaped  bool                         // a crash has just turned it OFF; the same maintenance pass may have transmitted messages before that

	crashedAt, crashLastsUntil time.Time // the last crash that raised rolled, and the latest lease that was open then
}

// register notes a reader that was opened on q.
func (q *modelQueue) register(r model.Reader) *modelReader {
	mr := &modelReader{r: r, queue: q, slots: make([][]*modelUnit, r.Slots()), leaseEnd: q.m.now.Add(model.DefaultLease)}
	q.readers = append(q.readers, mr)
	return mr
}

// all calls yield for every message of q.
func (q *modelQueue) all(yield func(*modelMessage)) {
	m := q.m
	ids := make([]string, 0, len(m.msgs))
	for id := range m.msgs {
		ids = append(ids, id)
	}
	sort.Strings(ids)
	for _, id := range ids {
		if m.msgs[id].queue == q {
			yield(m.msgs[id])
		}
	}
	for _, s := range m.system {
		if s.queue == q {
			yield(s)
		}
	}
}

// send accepts a message for queue. From a handler's commit it may have to wait in transmission.
func (q *modelQueue) send(from *modelQueue, out broker.Outgoing) {
	m := q.m
	msg := &modelMessage{id: out.MessageID, kind: broker.KindApp, queue: q, from: from, session: out.SessionID, seq: -1, delay: out.Delay, ttl: out.TTL}
	older := q.behind(from, msg)
	m.msgs[msg.id] = msg
	switch {
	case from != nil && q.refuses():
		msg.refuse()
	case older, from != nil && !q.status.CanSend():
		if msg.delay > 0 { // it counts from the commit
			msg.due = m.now.Add(msg.delay)
		}
	case msg.delay > 0:
		msg.schedule(m.now.Add(msg.delay))
	default:
		msg.land()
	}
}

// behind reports whether an older message from the same source queue to q is still waiting, which msg must not overtake.
func (q *modelQueue) behind(from *modelQueue, msg *modelMessage) bool {
	older := false
	q.all(func(o *modelMessage) {
		older = older || o != msg && from != nil && o.to == nil && o.from == from && o.fate == flying
	})
	return older
}

// refuses reports whether q takes no message of a handler, now or later.
func (q *modelQueue) refuses() bool {
	return q.status == broker.QueueDisabled || q.status == broker.QueueSendDisabled
}

// mustBackOff reports whether nothing of group may be delivered yet. Once its failed messages have left or expired, the backoff may end early.
func (q *modelQueue) mustBackOff(group string) bool {
	hasFailed := false
	q.all(func(o *modelMessage) {
		if o.fate == waiting && o.lock() == group && o.delivery > 0 && !o.expired() {
			hasFailed = true
		}
	})
	return hasFailed && q.pauses[group].After(q.m.now)
}

// forgetPause forgets the pause of a group of which nothing is left.
func (q *modelQueue) forgetPause(group string) {
	if !q.alive(group) {
		delete(q.pauses, group)
	}
}

// alive reports whether something of group waits in q.
func (q *modelQueue) alive(group string) bool {
	left := false
	q.all(func(o *modelMessage) { left = left || o.fate == waiting && o.lock() == group })
	return left
}

// holder returns the unit that holds group, or nil.
func (q *modelQueue) holder(group string) *modelUnit {
	for _, r := range q.readers {
		for _, slot := range r.slots {
			for _, u := range slot {
				if group != "" && u.unit.Group == group {
					return u
				}
			}
		}
	}
	return nil
}

// scheduled compares the row of a scheduled message, which has no final sequence number yet.
func (q *modelQueue) scheduled(row model.StoredMessage) (*modelMessage, error) {
	msg := q.m.msgs[row.MessageID]
	if msg == nil || msg.queue != q {
		return nil, fmt.Errorf("it was never sent to %s", q.Name)
	}
	if msg.fate == flying && msg.delay > 0 {
		msg.schedule(msg.due)
	}
	if msg.fate != scheduled || !row.ScheduledAt.Equal(msg.due) {
		return nil, fmt.Errorf("scheduled for %v; %v, want %v", row.ScheduledAt, msg, msg.due)
	}
	if msg.ticket != 0 && msg.ticket != row.SequenceNumber {
		return nil, fmt.Errorf("%v had number %d while it is scheduled, has %d", msg, msg.ticket, row.SequenceNumber)
	}
	msg.ticket = row.SequenceNumber
	return msg, nil
}

// overdue returns an error for due work that maintenance left undone on q, or nil.
func (q *modelQueue) overdue() error {
	m := q.m
	for g, due := range q.pauses {
		if !due.After(m.now) {
			return fmt.Errorf("after housekeeping %s still rests, until %v; it is %v", g, due, m.now)
		}
	}
	var left error
	q.all(func(o *modelMessage) {
		if q.next() != nil && (o.fate == waiting || o.fate == paused) && !q.sessionStopped(o.lock()) {
			left = fmt.Errorf("after housekeeping %v was not forwarded", o)
		}
		if (o.fate == paused || o.fate == scheduled && q.status.CanSend()) && !o.due.After(m.now) {
			left = fmt.Errorf("after housekeeping %v still waits for %v; it is %v", o, o.due, m.now)
		}
		if (o.fate == paused || o.fate == waiting) && o.expired() {
			left = fmt.Errorf("after housekeeping %v is still there; it expired at %v, it is %v", o, o.end(), m.now)
		}
	})
	for _, s := range m.sides {
		if s.queue == q && q.status.CanSend() && s.handle != "" && s.over(m.now) && !s.ended && !s.erred {
			left = fmt.Errorf("after housekeeping %s, whose lifetime ended at %v, has no Error; it is %v", s.handle, s.expires, m.now)
		}
		if s.queue == q && q.status.CanSend() && !s.timer.IsZero() && !s.timer.After(m.now) {
			left = fmt.Errorf("after housekeeping the timer of %s, due at %v, has not fired; it is %v", s.handle, s.timer, m.now)
		}
	}
	return left
}

// unresolved returns the arrived messages of a stream that are not consumed, dead-lettered or dropped, in receive order.
func (q *modelQueue) unresolved(stream any) []*modelMessage {
	var all []*modelMessage
	q.all(func(o *modelMessage) {
		if o.stream() == stream && (o.fate == waiting || o.fate == held || o.fate == paused) && !o.expired() {
			all = append(all, o)
		}
	})
	level := map[broker.Kind]int{broker.KindDialogTimer: 0, broker.KindError: 1, broker.KindEndDialog: 2, broker.KindApp: 2}
	slices.SortFunc(all, func(a, b *modelMessage) int {
		if d := level[a.kind] - level[b.kind]; d != 0 {
			return d
		}
		return cmp.Compare(a.order, b.order)
	})
	return all
}

// starving returns a message that could have been delivered to a reader of q, or nil.
func (q *modelQueue) starving() *modelMessage {
	var found *modelMessage
	q.all(func(o *modelMessage) {
		if forwardedInThisStep := o.forwarded && o.number == 0; forwardedInThisStep { // on a Cluster it is still in transmission
			return
		}
		g := o.lock()
		if _, pausing := q.pauses[g]; o.fate == waiting && !o.expired() && !pausing && len(q.blocked[g]) == 0 && q.holder(g) == nil {
			found = o
		}
	})
	return found
}

// countsAll reports whether poison handling counts the rollbacks of the whole queue.
func (q *modelQueue) countsAll() bool { return q.Poison.On && q.Poison.Scope == "queue" }

// identify finds the message that got is; group is the lock name it was found under. A timer may have fired, and a first
// message shows the handle of its target.
func (q *modelQueue) identify(got broker.Message, group string) (*modelMessage, error) {
	m := q.m
	if got.Kind == broker.KindApp {
		msg := m.msgs[got.MessageID]
		if msg != nil && msg.queue != q {
			msg.follow(q, got.Dead != nil)
		}
		if msg == nil || msg.queue != q {
			return nil, fmt.Errorf("message %q was never sent to %s", got.MessageID, q.Name)
		}
		return msg, msg.meet(got, group)
	}
	for _, msg := range m.system {
		if msg.number == got.SequenceNumber && msg.queue == q {
			return msg, msg.meet(got, group)
		}
	}
	s, handle := m.side(got.Conversation), ""
	if s != nil {
		handle = s.handle
	}
	for _, msg := range m.system { // a system message not seen before, perhaps to a target not seen before
		if msg.kind == got.Kind && msg.queue == q && msg.number == 0 && msg.to.handle == handle {
			return msg, msg.meet(got, group)
		}
	}
	switch {
	case s == nil || s.queue != q:
	case got.Kind == broker.KindDialogTimer:
		return s.fire(got)
	case got.Kind == broker.KindError:
		return s.lapse(got)
	}
	return nil, fmt.Errorf("system message %c of %q out of nothing", got.Kind, got.Conversation)
}

// unblock unparks the groups of the dead letters for which gone is true.
func (q *modelQueue) unblock(gone func(*modelMessage) bool) {
	for g, by := range q.blocked {
		if left := slices.DeleteFunc(by, gone); len(left) > 0 {
			q.blocked[g] = left
		} else {
			delete(q.blocked, g)
		}
	}
}

// purge deletes the dead letters of q.
func (q *modelQueue) purge() {
	q.all(func(o *modelMessage) {
		if o.fate == dead {
			o.fate = done
		}
	})
	q.unblock(func(*modelMessage) bool { return true })
}

// hold notes which groups readers of q hold as a turn begins.
func (q *modelQueue) hold() {
	m := q.m
	m.busy = map[string]bool{}
	for _, r := range q.readers {
		for _, slot := range r.slots {
			for _, u := range slot {
				m.busy[u.unit.Group] = true
			}
		}
	}
}

// trip turns q OFF and reports whether it was not OFF before.
func (q *modelQueue) trip() bool {
	if q.status != broker.QueueActive {
		return false
	}
	q.status = broker.QueueOff
	q.trips++
	q.m.seen["poison turns a queue off"]++
	return true
}

// on turns q ON: poison counts start from 0, unless it was on already.
func (q *modelQueue) on() {
	if q.status == broker.QueueActive {
		return
	}
	q.status, q.rolled = broker.QueueActive, 0
	q.all(func(msg *modelMessage) { msg.poison = 0 })
}

// put keeps value under key in the state of a group, and value "" deletes the key. A group of dialogs that has no conversation
// any more keeps nothing.
func (q *modelQueue) put(group, key, value string) {
	if q.states[group] == nil {
		q.states[group] = map[string]string{}
	}
	q.states[group][key] = value
	if value == "" {
		delete(q.states[group], key)
	}
	q.forgetState(group)
}

// forgetState drops the state of a group that is empty or has lost its last conversation.
func (q *modelQueue) forgetState(group string) {
	if len(q.states[group]) == 0 || strings.HasPrefix(group, "g:") && q.owner(group) == "" {
		delete(q.states, group)
	}
}

// owner is the service that a group of dialogs belongs to; "" without a conversation.
func (q *modelQueue) owner(group string) string {
	for _, s := range q.m.sides {
		if s.queue == q && s.group == group && !s.ended {
			return s.service
		}
	}
	return ""
}

// joins reports whether a conversation of service may be in group.
func (q *modelQueue) joins(service string, group string) bool {
	of := q.owner(group)
	return of == "" || of == service
}

// sameState compares the state of a group with what the model has.
func (q *modelQueue) sameState(group string, got broker.GroupState) error {
	texts := map[string]string{}
	for k, v := range got {
		texts[k] = string(v)
	}
	if g, w := fmt.Sprint(texts), fmt.Sprint(q.states[group]); g != w {
		return fmt.Errorf("the state of %s is %s, want %s", group, g, w)
	}
	return nil
}
