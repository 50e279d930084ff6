package turn

import (
	"context"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Request is one call that settles messages, delivers others, or both. Readers use the turn and plain scripts; lock tokens use
// receive and settle. A Layout selects the fields that a script takes. The arguments point into the Request, so it must not
// change while they are in use.
type Request struct {
	Reader    string // its name
	Now       string // overrides the server's clock; "": no override
	Lease     int64  // ms, of the reader or of each token
	Top       int    // maximum messages of one group
	Most      int    // maximum groups and plain messages, in a receive with lock tokens
	Free      []any  // slots, or tokens, that may get a unit
	Empty     int    // how many leading slots of Free hold no unit
	Held      string // record of the units still held after the call
	Namespace string // escaped
	Client    string // for display: the client that receives (escaped) or settles
	Number    string // of this call; "" before it is sent
	Last      string // number of the last answered call that settled or delivered something

	RowStart, RowEnd int64 // the numbers of the committed messages if no other entry is among them, else 0
	gaps             []gap // before those messages

	Group, Conversation string // to receive from; "" is any
	IsPrefetch          bool   // see model.ReceiveOptions
	ScreensSuspects     bool   // see suspects.go
	Workflows           bool   // the receiver runs workflows
	PromotedUntil       int64  // see ReceiveLayout

	Direct, WithState, WithEndpoints, ByRange bool
	Runs, Followers, OtherLanes               bool

	settle                                             []model.Settlement
	Plain, Refs, Groups, GroupSizes, Dc, Att, Sys, Hot []any // see TurnLayout
	Others                                             []any // units that do not commit, or tokens
	Bytes                                              int
	effect.List

	versions    []any  // see TurnLayout
	lastVersion string // the last digest in versions

	OnlyOnServer string // see SettleManyOn
}

// eachUnit calls f(n, i) for each settlement i, in the order in which the script turn numbers their units n from 1: plain commits,
// commits of groups, then the others. Commits of a run that have no effects share a number. A batch that commits takes a number for each message, and has the first.
func eachUnit(settle []model.Settlement, f func(n, i int)) {
	n := 0
	for pass := range 3 {
		for i := range settle {
			if passOf(&settle[i]) == pass {
				if !joinsPrevious(settle, i) {
					n++
				}
				f(n, i)
				if pass == 0 {
					n += max(len(settle[i].Unit.Messages)-1, 0)
				}
			}
		}
	}
}

func passOf(s *model.Settlement) int {
	switch {
	case s.Verdict != model.VerdictCommit:
		return 2
	case s.Unit.Group != "":
		return 1
	}
	return 0
}

// offer sets q.Free to req's free slots, except those that an uncertain unit occupies exclusively.
func (q *Request) offer(req *model.TurnRequest, closed map[int]bool) {
	q.Free, q.Empty = make([]any, 0, len(req.Free)), req.Empty
	for i, s := range req.Free {
		if closed[s] {
			if i < req.Empty {
				q.Empty--
			}
			continue
		}
		q.Free = append(q.Free, s)
	}
}

// joinedSlots returns the free slots, each preceded by a space.
func (q *Request) joinedSlots() []byte {
	text := make([]byte, 0, 3*len(q.Free))
	for _, slot := range q.Free {
		text = strconv.AppendInt(append(text, ' '), int64(slot.(int)), 10)
	}
	return text
}

// sized returns vector, or if it is still empty a new one with room for perUnit values per unit.
func (q *Request) sized(vector []any, perUnit int) []any {
	if vector == nil {
		return make([]any, 0, perUnit*len(q.settle))
	}
	return vector
}

// commit adds a unit that commits. hot means that the reader has kept its group long enough and must release it.
func (q *Request) commit(u *model.Unit, h *held, hot bool) {
	grouped := u.Group != ""
	q.Bytes += h.size
	q.gaps = append(q.gaps, h.gaps...)
	if grouped {
		q.Groups = append(q.sized(q.Groups, 1), &u.Group)
		q.GroupSizes = append(q.sized(q.GroupSizes, 1), len(u.Messages))
		if hot {
			q.Hot = append(q.Hot, u.Group)
		}
	}
	for k := range u.Messages {
		q.consume(&u.Messages[k], h.atts, grouped)
	}
}

// noteVersion adds who ran the commit of unit number n, if the script may store that: in a job, a dead letter or a rejected attempt.
func (q *Request) noteVersion(n int, s *model.Settlement) {
	isJob := len(s.Unit.Messages) > 0 && s.Unit.Messages[0].IsJob()
	if len(s.Effects) == 0 && !isJob {
		return
	}
	var digest string
	if s.Ran != nil {
		digest = s.Ran.Digest
	}
	if digest != q.lastVersion {
		q.versions, q.lastVersion = append(q.versions, n, record.Escape(digest)), digest
	}
}

// join adds a unit that commits as part of the one added before it.
func (q *Request) join(u *model.Unit, h *held) {
	q.Bytes += h.size
	last := len(q.GroupSizes) - 1
	q.GroupSizes[last] = q.GroupSizes[last].(int) + len(u.Messages)
	for k := range u.Messages {
		q.consume(&u.Messages[k], h.atts, true)
	}
}

// consume adds a consumed message. Pointers to strings cost no allocation where strings do.
func (q *Request) consume(m *broker.Message, atts, grouped bool) {
	q.OtherLanes = q.OtherLanes || !record.InUsualLane(m.Ref)
	if !grouped {
		q.Plain = append(q.sized(q.Plain, 1), &m.Ref)
	} else {
		q.Refs = append(q.sized(q.Refs, 1), &m.Ref)
	}
	if atts {
		q.Att = append(q.Att, m.Ref, "e"+m.Ref)
	}
	if m.Conversation == "" {
		return
	}
	sequenced := m.Kind == broker.KindApp || m.Kind == broker.KindEndDialog
	if sequenced && m.Resubmitted == 0 {
		q.Dc = append(q.sized(q.Dc, 2), &m.Conversation, m.MessageSeq+1)
	} else {
		q.Sys = append(q.Sys, m.Conversation)
	}
}

// other adds a unit that does not commit. aside means that its messages are undecodable.
func (q *Request) other(s *model.Settlement, aside bool) {
	v := verdictOf(s, record.ClientOf(q.Reader))
	if aside && v.kind == "D" {
		v.kind = "M"
	}
	q.Others = append(q.Others, v.kind, s.Unit.Group, len(s.Unit.Messages))
	for k := range s.Unit.Messages {
		q.Others = append(q.Others, s.Unit.Messages[k].Ref)
	}
	q.Others = v.append(q.Others)
}

// token adds the settlement of a lock token.
func (q *Request) token(s *model.TokenSettlement) {
	v := verdictOf(&s.Settlement, q.Client)
	q.Others = v.append(append(q.Others, record.TokenReader(s.Token), v.kind))
}

// addEffects adds the effects of unit number n, if it commits.
func (q *Request) addEffects(ctx context.Context, encoder *effect.Encoder, n int, queue string, s *model.Settlement) error {
	if s.Verdict != model.VerdictCommit || len(s.Effects) == 0 {
		return nil
	}
	if s.Trial {
		q.OnTrial(n)
	}
	if s.Unit != nil && s.Unit.IsBatch() {
		q.JoinBatch(n, len(s.Unit.Messages))
	}
	return encoder.EncodeEffects(ctx, &q.List, n, queue, s.Unit, s.Effects)
}

// shorten replaces argument lists with compact forms where possible.
func (q *Request) shorten() {
	if !q.OtherLanes {
		q.findRow()
	}
	if len(q.Refs) == len(q.Groups) {
		q.GroupSizes = nil
	}
}

// leastRow is the number of messages from which it pays to check whether they are the head of their stream.
const leastRow = 8

// gap is a run of numbers that has no entries, as a reader has seen. It stays so, since a stream takes no id below its last.
type gap struct{ first, last int64 }

// findRow sets RowStart and RowEnd if the committed messages are consecutive entries, in any order.
func (q *Request) findRow() {
	n, least, greatest := int64(0), int64(math.MaxInt64), int64(0)
	for _, refs := range [][]any{q.Plain, q.Refs} {
		for _, ref := range refs {
			number, ours := strings.CutSuffix(*ref.(*string), "-0")
			if !ours {
				return
			}
			seq := record.Int(number)
			n, least, greatest = n+1, min(least, seq), max(greatest, seq)
		}
	}
	missing := int64(0)
	for _, g := range q.gaps {
		if least < g.first && g.last < greatest {
			missing += g.last - g.first + 1
		}
	}
	if n >= leastRow && greatest-least+1 == n+missing {
		q.RowStart, q.RowEnd = least, greatest
	}
}

// verdict is a unit's settlement in the form that the turn and settle scripts take.
type verdict struct {
	kind                   string // C: commit, F: defer, or a verdict letter listed in lazy/verdicts.lua
	pause                  int64  // ms, −1: by the queue's settings
	random                 string // 0…1, for the jitter of a pause
	last, reason, describe string // the last error; of a dead letter, its reason and description
	by                     string // who made the attempt, when it is kept; see record.AttemptBy
	changes                string // property changes, for later deliveries or the dead letter
}

// verdictOf converts client's settlement s to a verdict.
func verdictOf(s *model.Settlement, client string) verdict {
	v := verdict{kind: "C", pause: -1, random: "0", last: s.FailReason, reason: s.Reason, describe: s.Description}
	if s.FailText != "" {
		v.last += ": " + s.FailText
	}
	switch s.Verdict {
	case model.VerdictDeadLetter:
		v.kind, v.by = "D", "|"+record.AttemptBy(client, s.Ran)
	case model.VerdictRelease:
		v.kind, v.describe = "G", uncountedFlags(s)
		if s.JobCancelled {
			v.kind = "K"
		}
		if s.Reason == suspectWaits || s.Reason == model.PropertyRedisFull {
			v.pause, v.random = s.Pause.Milliseconds(), strconv.FormatFloat(rand.Float64(), 'f', 4, 64)
		}
	case model.VerdictDefer:
		v.kind = "F"
	case model.VerdictPostpone:
		v.kind, v.by = "P", "|"+record.AttemptBy(client, s.Ran)
		if s.Unit != nil || s.Pause > 0 {
			v.pause = s.PostponePause(rand.Float64()).Milliseconds()
		} else { // only the script knows how often a token's message was postponed
			v.random = strconv.FormatFloat(rand.Float64(), 'f', 4, 64)
		}
		v.reason, v.describe = strconv.FormatInt(postponementLimit(s), 10), uncountedFlags(s)
	case model.VerdictRollback:
		v.by = "|" + record.AttemptBy(client, s.Ran)
		v.kind, v.random = "R", strconv.FormatFloat(rand.Float64(), 'f', 4, 64)
		if s.Trial || s.HasOwnLimit {
			v.kind = "T"
		}
		if s.Pause >= 0 {
			v.pause = s.Pause.Milliseconds()
		}
		v.reason = ""
	}
	if changesProperties(s) {
		v.changes = record.Changes(&broker.Outgoing{Properties: s.Properties, PropertyTypes: s.PropertyTypes}, s.Removed)
	}
	if v.by != "" && s.Cause != "" {
		v.by += "&=" + record.Escape(s.Cause) // see record.CauseIn
	}
	return v
}

func changesProperties(s *model.Settlement) bool {
	return (s.Verdict == model.VerdictRollback || s.Verdict == model.VerdictDeadLetter) && len(s.Properties)+len(s.Removed) > 0
}

// uncountedFlags returns the flags that are passed in the description's position for a postponed or released unit.
func uncountedFlags(s *model.Settlement) string {
	switch {
	case s.Refund:
		return "refund"
	case s.MaxUnanswered > 0:
		return strconv.Itoa(s.MaxUnanswered)
	case s.IsSnooze:
		return "snooze"
	}
	return ""
}

// postponementLimit is after how many ms of postponements the message of s becomes a dead letter, or 0 for never.
func postponementLimit(s *model.Settlement) int64 {
	switch {
	case s.Trial:
		return 0
	case s.MaxPostponement > 0:
		return max(s.MaxPostponement.Milliseconds(), 1)
	}
	return model.DefaultMaxPostponement.Milliseconds()
}

// append adds all but the kind.
func (v *verdict) append(args []any) []any {
	return append(args, v.pause, v.random, record.EscapeReason(v.last)+v.by, record.EscapeReason(v.reason), record.EscapeReason(v.describe), v.changes)
}
