package record

import (
	"strconv"
	"strings"

	"parley/broker"
)

// The special lanes of a queue. Every other lane is named after its priority.
const (
	UsualLane  = "5"
	SystemLane = "sys"  // timers and Errors
	BackLane   = "back" // messages resubmitted to their old position
)

// Ref names a stored message: its stream id for the default lane, else id/lane. In the system lane it is id/t (timer) or id/e (Error), in the
// back lane id/b. A stream id is <sequence number>-0, in the back lane <sequence number>-<original number>.
type Ref struct {
	ID    string // of the entry in the stream of its lane
	Lane  string
	Timer bool // it is a timer; in the system lane only
}

// RefIn is the reference of the entry id of a lane, of a message of that kind.
func RefIn(lane, id string, kind broker.Kind) Ref {
	return Ref{ID: id, Lane: lane, Timer: lane == SystemLane && kind == broker.KindDialogTimer}
}

// String writes a reference.
func (r Ref) String() string {
	switch {
	case r.Lane == UsualLane:
		return r.ID
	case r.Lane == SystemLane && r.Timer:
		return r.ID + "/t"
	case r.Lane == SystemLane:
		return r.ID + "/e"
	case r.Lane == BackLane:
		return r.ID + "/b"
	}
	return r.ID + "/" + r.Lane
}

// InUsualLane reports whether an encoded reference belongs to the default lane, that of priority 5.
func InUsualLane(ref string) bool { return strings.IndexByte(ref, '/') < 0 }

// SeqOf is the sequence number in a reference or a stream id.
func SeqOf(ref string) int64 {
	s, _, _ := strings.Cut(ref, "/")
	s, _, _ = strings.Cut(s, "-")
	n, _ := strconv.ParseInt(s, 10, 64)
	return n
}

// FirstSeqOf returns the original sequence number from a stream id of the back lane.
func FirstSeqOf(id string) int64 {
	_, first, _ := strings.Cut(id, "-")
	return Int(first)
}

// Later reports whether stream id a comes after b; every id comes after an empty one.
func Later(a, b string) bool {
	am, as, _ := strings.Cut(a, "-")
	bm, bs, _ := strings.Cut(b, "-")
	if Int(am) != Int(bm) {
		return Int(am) > Int(bm)
	}
	return Int(as) > Int(bs)
}

// Lanes lists all lanes of a queue. lanes is its meta field of that name, and parked says whether a dead letter has ever parked one
// of its groups.
func Lanes(lanes string, parked bool) []string {
	out := append([]string{SystemLane}, strings.Split(lanes, ",")...)
	if parked {
		out = append(out, BackLane)
	}
	return out
}
