package brokertest

import (
	"time"

	"parley/broker"
)

// brokerModel is a simple sequential reference model of a namespace, without scripts or streams. Where a broker has a choice
// (which group is next, when a transmission advances), the model is told what happened and checks that it was legal.
type brokerModel struct {
	now    time.Time
	queues map[string]*modelQueue
	msgs   map[string]*modelMessage // application messages, by message id
	system []*modelMessage          // system messages
	sides  []*modelSide
	busy   map[string]bool // lock names held when the current turn began
	seen   map[string]int  // what happened, and how often

	reaping bool            // the current events result from a host crash
	singles []*modelMessage // single messages that the current turn's commits dead-letter
	returns []func()        // pending outcomes of the current turn's rejected commits
}

func newModel(queues ...broker.QueueSettings) *brokerModel {
	m := &brokerModel{queues: map[string]*modelQueue{}, msgs: map[string]*modelMessage{}, seen: map[string]int{}}
	for _, q := range queues {
		m.queues[q.Name] = &modelQueue{
			QueueSettings: q, m: m, status: broker.QueueActive,
			pauses: map[string]time.Time{}, blocked: map[string][]*modelMessage{}, states: map[string]map[string]string{},
		}
	}
	return m
}

// begin begins a dialog from a service of home to work with the lifetime life; 0: longer than the test.
func (m *brokerModel) begin(service, handle, group string, life time.Duration) {
	s := &modelSide{queue: m.queues[homeQueue], service: service, initiator: true, handle: handle, group: group}
	if life > 0 {
		s.expires = m.now.Add(life)
	}
	s.far = &modelSide{queue: m.queues[workQueue], service: workSvc, far: s, expires: s.expires}
	m.sides = append(m.sides, s, s.far)
}

// pass moves the clock to now. What is in transmission on a dialog whose lifetime has ended will never arrive.
func (m *brokerModel) pass(now time.Time) {
	m.now = now
	for _, s := range m.sides {
		if !s.over(now) {
			continue
		}
		s.queue.all(func(o *modelMessage) {
			if o.to == s && o.fate == flying {
				m.seen["dropped at the end of a lifetime"]++
				o.fate, o.number = dropped, never
			}
		})
	}
}

// committed applies the single-message dead-letters of a turn's commits after all their other effects, so a send on a conversation precedes the END
// that another commit's dead letter causes. Rejected commits come last, so no commit sees an END that they cause.
func (m *brokerModel) committed() {
	for _, msg := range m.singles {
		msg.bury()
	}
	for _, giveBack := range m.returns {
		giveBack()
	}
	m.singles, m.returns = nil, nil
}

// side returns the side with that handle, or nil.
func (m *brokerModel) side(handle string) *modelSide {
	if handle == "" {
		return nil
	}
	for _, s := range m.sides {
		if s.handle == handle {
			return s
		}
	}
	return nil
}

// hasOverdueInTransmission reports whether the delay of a send has ended before it reached its queue.
func (m *brokerModel) hasOverdueInTransmission() bool {
	for _, msg := range m.msgs {
		if msg.fate == flying && msg.delay > 0 && !msg.due.After(m.now) {
			return true
		}
	}
	return false
}
