package brokertest

import (
	"time"

	"parley/broker"
)

// model is what must be true of a namespace after everything that was done to it, in the simplest words: no scripts, no
// streams, one step after the other. Where a broker has a choice (which group next, when a transmission moves on) the
// model does not choose: it is told what happened and says whether that was legal.
type model struct {
	now    time.Time
	queues map[string]*modelQueue
	msgs   map[string]*modelMessage // application messages, by message id
	system []*modelMessage          // system messages
	sides  []*modelSide
	busy   map[string]bool // lock names held as the present turn began
	seen   map[string]int  // what happened, and how often

	reaping bool            // what happens now comes of a death
	singles []*modelMessage // what commits of the present turn dead-letter
	returns []func()        // what becomes of its rejected commits
}

func newModel(queues ...broker.QueueSettings) *model {
	m := &model{queues: map[string]*modelQueue{}, msgs: map[string]*modelMessage{}, seen: map[string]int{}}
	for _, q := range queues {
		m.queues[q.Name] = &modelQueue{
			QueueSettings: q, m: m, status: broker.QueueActive,
			pauses: map[string]time.Time{}, blocked: map[string][]*modelMessage{}, states: map[string]map[string]string{},
		}
	}
	return m
}

// begin begins a dialog from a service of home to work that lives as long as life says; 0: longer than the test.
func (m *model) begin(service, handle, group string, life time.Duration) {
	s := &modelSide{queue: m.queues[homeQueue], service: service, initiator: true, handle: handle, group: group}
	if life > 0 {
		s.expires = m.now.Add(life)
	}
	s.far = &modelSide{queue: m.queues[workQueue], service: workSvc, far: s, expires: s.expires}
	m.sides = append(m.sides, s, s.far)
}

// pass moves the clock to now. What is in transmission on a dialog whose lifetime has ended will never arrive.
func (m *model) pass(now time.Time) {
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

// committed makes dead letters of the single messages that commits of a turn dead-letter: after all else that these do, so what one of them sends on
// a conversation comes before the END that a dead letter of another one brings. Rejected commits come last, so no commit sees an END that they bring.
func (m *model) committed() {
	for _, msg := range m.singles {
		msg.bury()
	}
	for _, giveBack := range m.returns {
		giveBack()
	}
	m.singles, m.returns = nil, nil
}

// side returns the side with that handle, or nil.
func (m *model) side(handle string) *modelSide {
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
