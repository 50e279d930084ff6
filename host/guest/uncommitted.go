package guest

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"parley/broker"
	"parley/internal/model"
)

const (
	// maxUncommitted bounds what an instance remembers. It is replaced at that many messages, so a long outage costs one start for each.
	maxUncommitted = 10_000

	// recentSlots is about as many messages as a host has in flight, so that few of them share a slot.
	recentSlots = 512
)

var messageIDSeed = maphash.MakeSeed()

// sequenceKey is never 0, even for a message that has no sequence number.
func sequenceKey(m *broker.Message) int64 { return m.SequenceNumber + 1 }

func idHash(m *broker.Message) uint64 { return maphash.String(messageIDSeed, m.MessageID) }

// uncommitted has the messages that an instance has run, until their commit is confirmed. The instance's variables may say that their work is
// done, so it must not get them again. An attempt adds its messages before it runs, and the host's delivery loop removes them. A message
// therefore stays, without further code, after a postponement, a dead letter, a rejected commit or a lost lock.
//
// Only Committed is called while another goroutine holds the instance. A map under a lock for all messages would cost a plain drain 7 %.
type uncommitted struct {
	recent  *[recentSlots]ranMessage // by sequenceKey
	highest int64                    // key

	// deadIDs has the hashed ids of those that it has dead-lettered. A plugin may send one back as a new message.
	deadIDs map[uint64]bool

	mu        sync.Mutex
	displaced map[int64]uint64 // those whose slot a later one took: sequenceKey -> idHash
}

type ranMessage struct {
	key atomic.Int64 // 0: none
	id  uint64
}

func (r *uncommitted) slotOf(m *broker.Message) *ranMessage {
	return &r.recent[uint64(sequenceKey(m))%recentSlots]
}

// add notes that the instance runs u, and reports whether it can remember more.
func (r *uncommitted) add(u *model.Unit) (hasRoom bool) {
	if r.recent == nil {
		r.recent, r.displaced, r.deadIDs = new([recentSlots]ranMessage), map[int64]uint64{}, map[uint64]bool{}
	}
	hasRoom = true
	for i := range u.Messages {
		m := &u.Messages[i]
		slot := r.slotOf(m)
		if !slot.key.CompareAndSwap(0, sequenceKey(m)) {
			r.mu.Lock()
			if earlier := slot.key.Swap(sequenceKey(m)); earlier != 0 {
				r.displaced[earlier] = slot.id
			}
			hasRoom = len(r.displaced) < maxUncommitted
			r.mu.Unlock()
		}
		slot.id, r.highest = idHash(m), max(r.highest, sequenceKey(m))
	}
	return hasRoom
}

func (r *uncommitted) addDeadLetters(u *model.Unit, s *model.Settlement) {
	if s.Verdict == model.VerdictDeadLetter {
		for i := range u.Messages {
			r.deadIDs[idHash(&u.Messages[i])] = true
		}
	}
	for i := range s.Effects {
		if e := &s.Effects[i]; e.Kind == model.EffectDeadLetter {
			r.deadIDs[idHash(&u.Messages[e.Index])] = true
		}
	}
}

// Committed implements host.CommitListener.
func (r *uncommitted) Committed(s *model.Settlement) {
	messages := s.Unit.Messages
	singles := map[int]bool{} // which the commit has retried, deferred or dead-lettered
	for i := range s.Effects {
		if e := &s.Effects[i]; e.SettlesMessage() {
			singles[e.Index] = true
		}
	}
	for i := range messages {
		if m := &messages[i]; !singles[i] && !r.slotOf(m).key.CompareAndSwap(sequenceKey(m), 0) {
			r.mu.Lock()
			delete(r.displaced, sequenceKey(m))
			r.mu.Unlock()
		}
	}
}

// hasAnyOf reports whether the instance has run a message of u without a commit.
func (r *uncommitted) hasAnyOf(u *model.Unit) bool {
	if r.recent == nil {
		return false
	}
	for i := range u.Messages {
		m := &u.Messages[i]
		if sequenceKey(m) <= r.highest && r.hasSequence(m) || m.ResubmitCount > 0 && r.hasID(idHash(m)) || len(r.deadIDs) > 0 && r.deadIDs[idHash(m)] {
			return true
		}
	}
	return false
}

func (r *uncommitted) hasSequence(m *broker.Message) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, isDisplaced := r.displaced[sequenceKey(m)]
	return isDisplaced || r.slotOf(m).key.Load() == sequenceKey(m)
}

// hasID finds a resubmitted message, which has a new sequence number. Ids are no key for other messages, because senders may repeat them.
func (r *uncommitted) hasID(wanted uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range r.displaced {
		if id == wanted {
			return true
		}
	}
	for i := range r.recent {
		if slot := &r.recent[i]; slot.id == wanted && slot.key.Load() != 0 {
			return true
		}
	}
	return false
}
