package record

import (
	"slices"
	"strings"
)

// LockState is the state of a group that has waiting messages but no holder.
type LockState byte

// The states of a lock, by the character with which they are stored.
const (
	LockHeld    LockState = 0   // a reader holds it, or it is free and nothing waits
	LockReady   LockState = '-' // it can be delivered
	LockResting LockState = '~' // it is in backoff
	LockParked  LockState = '!' // dead letters block it
)

// Lock is a value of the hash lock: a group's holder and its backlog length.
type Lock struct {
	Holder  string // the reader, or ""
	State   LockState
	Waiting int64
}

// ParseLock reads a lock; "" is a free one.
func ParseLock(v string) Lock {
	if v != "" {
		switch s := LockState(v[0]); s {
		case LockReady, LockResting, LockParked:
			return Lock{State: s, Waiting: Int(v[1:])}
		}
	}
	name, n, _ := strings.Cut(v, "+")
	return Lock{Holder: name, Waiting: Int(n)}
}

// Parking is a dead letter that blocks its group.
type Parking struct {
	Number int64  // its sequence number
	Place  int64  // its original sequence number
	Owner  string // session or conversation, as in a header
}

// ParseParkings reads a value of the hash pk: number:place:owner of each dead letter that blocks a group, separated by spaces.
func ParseParkings(v string) []Parking {
	var out []Parking
	for one := range strings.FieldsSeq(v) {
		n, rest, _ := strings.Cut(one, ":")
		place, owner, _ := strings.Cut(rest, ":")
		out = append(out, Parking{Int(n), Int(place), owner})
	}
	return out
}

// ParkedBy returns the numbers of the dead letters that a value of pk names, sorted.
func ParkedBy(v string) []int64 {
	var out []int64
	for _, p := range ParseParkings(v) {
		out = append(out, p.Number)
	}
	slices.Sort(out)
	return out
}
