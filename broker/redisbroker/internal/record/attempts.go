package record

import (
	"strconv"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// Attempts is a failed message's record in the hash att.
type Attempts struct {
	Deliveries int
	Rollbacks  int    // consecutive failures; valid only in Epoch
	Epoch      string // of the queue
	Uncertain  int    // host crashes while the message shared a slot with other announced units
	Changes    string // properties that receivers changed, encoded as in a header; "" if none
}

// markOfZeros has the Changes that formats before 5 stored as so many zeros before Uncertain.
var markOfZeros = []string{"", "parley.bystander,-=", "parley.suspect=waiting", "parley.suspect=running"}

// ParseAttempts parses "deliveries,rollbacks,epoch,uncertain[,changes]"; ok is false if v is malformed.
func ParseAttempts(v string) (a Attempts, ok bool) {
	var f [5]string
	if copy(f[:], strings.SplitN(v, ",", len(f))) < 4 {
		return a, false
	}
	a.Epoch, a.Changes = f[2], f[4]
	a.Deliveries, _ = strconv.Atoi(f[0])
	a.Rollbacks, _ = strconv.Atoi(f[1])
	a.Uncertain, _ = strconv.Atoi(f[3])
	if zeros := len(f[3]) - len(strconv.Itoa(a.Uncertain)); zeros > 0 && zeros < len(markOfZeros) {
		a.Changes = markOfZeros[zeros]
	}
	return a, true
}

// maxHostChars is how much of a host's name the history of a message keeps.
const maxHostChars = 100

// AttemptBy encodes who made an attempt as host,digest,trace, which the scripts take after its error. ran may be nil.
func AttemptBy(client string, ran *model.Ran) string {
	if r := []rune(client); len(r) > maxHostChars {
		client = string(r[:maxHostChars])
	}
	if ran == nil {
		ran = &model.Ran{}
	}
	return Escape(client) + "," + Escape(ran.Digest) + "," + Escape(ran.TraceID)
}

// ParseErrors parses a message's last error and attempt history: error|time,host,digest,trace,error&… Values from earlier versions have no history.
func ParseErrors(v string) (last string, attempts []broker.Attempt) {
	last, history, _ := strings.Cut(v, "|")
	return Unescape(last), ParseHistory(history)
}

// SplitError returns the two parts of a stored error. The reason is a code that Parley chooses, so no text of a handler can pass for one.
func SplitError(stored string) (reason, text string) {
	reason, text, _ = strings.Cut(stored, ": ")
	return reason, text
}

// CauseIn returns the cause of the last error, which follows the attempts as an item of its own.
func CauseIn(errors string) string {
	_, cause, _ := strings.Cut(errors, "&=")
	if strings.Contains(cause, "&") { // an earlier release has added an attempt since
		return ""
	}
	return Unescape(cause)
}

// ParseHistory reads the attempts of a message, oldest first. Malformed items are skipped.
func ParseHistory(v string) []broker.Attempt {
	var all []broker.Attempt
	for one := range strings.SplitSeq(v, "&") {
		f := strings.SplitN(one, ",", 5)
		if len(f) < 5 {
			continue
		}
		outcome, text := SplitError(strings.ToValidUTF8(Unescape(f[4]), ""))
		all = append(all, broker.Attempt{At: Time(f[0]), Host: Unescape(f[1]), Digest: Unescape(f[2]), TraceID: Unescape(f[3]), Outcome: outcome, Text: text})
	}
	return all
}

// LastErrorField is the field of att that has the last error of a message, and its attempts.
func LastErrorField(ref string) string { return "e" + ref }

// IsLastError reports whether a field of att is a LastErrorField.
func IsLastError(field string) bool { return strings.HasPrefix(field, "e") }

// FillAttempts sets m's counts and changed properties from v, a value of att, given the queue's current epoch. It returns the number of
// uncertain attempts.
func FillAttempts(m *broker.Message, v, epoch string) (uncertain int) {
	a, ok := ParseAttempts(v)
	if !ok {
		return 0
	}
	m.DeliveryCount = a.Deliveries
	if a.Epoch == epoch {
		m.PoisonCount = a.Rollbacks
	}
	DecodeChanges(m, a.Changes)
	return a.Uncertain
}

// DecodeChanges applies the changed properties of att to m, except for the mark of a suspect of a crash (lazy/suspects.lua).
func DecodeChanges(m *broker.Message, changes string) (isSuspect bool) {
	const suspectMark = "parley.suspect"
	DecodeProperties(m, changes)
	_, isSuspect = m.Properties[suspectMark]
	delete(m.Properties, suspectMark)
	return isSuspect
}
