package guest

import (
	"hash/maphash"
	"sync"

	"parley/broker"
)

// maxUncommitted bounds what an instance remembers. It is replaced at that many messages, so a long outage costs one start for each.
const maxUncommitted = 10_000

var messageIDSeed = maphash.MakeSeed()

// uncommitted has the messages that an instance has run, until their commit is confirmed. The instance's variables may say that their work is
// done, so it must not get them again. An attempt adds its messages before it runs, and the host's delivery loop removes them. A message
// therefore stays, without further code, after a postponement, a dead letter, a rejected commit or a lost lock.
type uncommitted struct {
	mu  sync.Mutex
	ids map[int64]uint64 // sequence number -> hash of the message id

	// deadIDs has the hashed ids of those that it has dead-lettered. A plugin may send one back as a new message.
	deadIDs map[uint64]bool
}

// add notes that the instance runs u, and reports whether it can remember more.
func (r *uncommitted) add(u *broker.Unit) (hasRoom bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ids == nil {
		r.ids, r.deadIDs = map[int64]uint64{}, map[uint64]bool{}
	}
	hasRoom = len(r.ids) < maxUncommitted
	for i := range u.Messages {
		r.ids[u.Messages[i].SequenceNumber] = maphash.String(messageIDSeed, u.Messages[i].MessageID)
	}
	return hasRoom
}

func (r *uncommitted) addDeadLetters(u *broker.Unit, s *broker.Settlement) {
	add := func(i int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.deadIDs[maphash.String(messageIDSeed, u.Messages[i].MessageID)] = true
	}
	if s.Verdict == broker.VerdictDeadLetter {
		for i := range u.Messages {
			add(i)
		}
	}
	for i := range s.Effects {
		if s.Effects[i].Kind == broker.EffectDeadLetter {
			add(s.Effects[i].Index)
		}
	}
}

// Committed implements host.CommitListener.
func (r *uncommitted) Committed(s *broker.Settlement) {
	r.mu.Lock()
	defer r.mu.Unlock()
	messages := s.Unit.Messages
	for i := range messages {
		delete(r.ids, messages[i].SequenceNumber)
	}
	for i := range s.Effects {
		if e := &s.Effects[i]; e.SettlesMessage() {
			r.ids[messages[e.Index].SequenceNumber] = maphash.String(messageIDSeed, messages[e.Index].MessageID)
		}
	}
}

// hasAnyOf reports whether the instance has run a message of u without a commit.
func (r *uncommitted) hasAnyOf(u *broker.Unit) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.ids) == 0 {
		return false
	}
	for i := range u.Messages {
		m := &u.Messages[i]
		if _, hasRun := r.ids[m.SequenceNumber]; hasRun || m.ResubmitCount > 0 && r.hasID(m.MessageID) {
			return true
		}
		if len(r.deadIDs) > 0 && r.deadIDs[maphash.String(messageIDSeed, m.MessageID)] {
			return true
		}
	}
	return false
}

// hasID finds a resubmitted message, which has a new sequence number. Ids are no key for other messages, because senders may repeat them.
func (r *uncommitted) hasID(id string) bool {
	wanted := maphash.String(messageIDSeed, id)
	for _, hash := range r.ids {
		if hash == wanted {
			return true
		}
	}
	return false
}
