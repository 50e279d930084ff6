package journal

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strconv"

	"parley/broker"
)

// PageEnd marks the end of a stored page. A function that is at its stamp has seen the journal up to there.
type PageEnd struct {
	Stamp             uint64 // the page's random id
	Entries, Commands int    // how many of each the journal has up to the end of the page
}

// addPage appends a stored page. It reports false, and changes nothing, if the page belongs to another history.
func (j *Journal) addPage(stored []byte) (continues bool, err error) {
	p, err := decodePage(stored)
	if err != nil || p.previous != j.Stamp {
		return false, err
	}
	for _, e := range p.entries {
		if !j.accepts(&e) {
			return false, errDamaged
		}
		j.Add(e)
	}
	j.markStored(p.stamp)
	return true, nil
}

// accepts reports whether a stored entry refers only to what j has.
func (j *Journal) accepts(e *Entry) bool {
	switch {
	case len(j.Entries) == 0 || e.Kind == KindStart:
		return len(j.Entries) == 0 && e.Kind == KindStart
	case e.Kind == KindFailed || e.Kind == KindPostponed || e.Kind == KindCancelChild:
		return e.Command >= 1 && e.Command <= len(j.Commands)
	case !e.Kind.IsOutcome():
		return e.Kind.IsCommand() || e.Kind == KindSignal || e.Kind == KindCancel || e.Kind == KindRerun || e.Kind == KindRetried
	case e.Command < 1 || e.Command > len(j.Commands):
		return false
	}
	return j.Command(e.Command).Kind != KindAwait || e.SignalIndex() >= 0 && e.SignalIndex() < len(j.Entries)
}

func (j *Journal) markStored(stamp uint64) {
	j.Pages, j.Stamp, j.Stored, j.StoredCommands = j.Pages+1, stamp, len(j.Entries), len(j.Commands)
	j.pageEnds = append(j.pageEnds, PageEnd{stamp, j.Stored, j.StoredCommands})
}

// Seal returns the entries up to end that are not yet stored as a page, or nil if there are none.
func (j *Journal) Seal(end int) []byte {
	if end == j.Stored {
		return nil
	}
	p := page{previous: j.Stamp, stamp: rand.Uint64() | 1, entries: j.Entries[j.Stored:end]}
	j.markStored(p.stamp)
	return p.encode()
}

// ForgetPages makes the next page the first, with all entries.
func (j *Journal) ForgetPages() {
	j.Pages, j.Stamp, j.Stored, j.pageEnds = 0, 0, 0, nil
}

// SeenAt returns the page end with that stamp, which is zero for the stamp of another history.
func (j *Journal) SeenAt(text string) PageEnd {
	stamp, _ := strconv.ParseUint(text, 36, 64) // a malformed one matches no page
	for _, end := range slices.Backward(j.pageEnds) {
		if end.Stamp == stamp {
			return end
		}
	}
	return PageEnd{}
}

// A page holds the entries of one commit. Its stamps chain it to the page before, so that a cached journal is never continued with the pages of another
// history, such as the one after a restart or after Redis lost writes.
type page struct {
	previous, stamp uint64
	entries         []Entry
}

const (
	pageFormat = 1
	pageHeader = 17
)

func (p *page) encode() []byte {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{pageFormat}, p.previous), p.stamp)
	for i := range p.entries {
		e := &p.entries[i]
		for _, n := range [...]int64{int64(e.Kind), int64(e.Command), e.At, e.Number, int64(len(e.Name)), int64(len(e.Text)), int64(len(e.Data))} {
			b = binary.AppendUvarint(b, uint64(n))
		}
		b = append(append(append(b, e.Name...), e.Text...), e.Data...)
	}
	return b
}

var errDamaged = broker.ErrCorrupt.With("the journal is damaged, or a newer version of Parley wrote it")

func decodePage(b []byte) (p page, err error) {
	if len(b) < pageHeader || b[0] != pageFormat {
		return p, errDamaged
	}
	p.previous, p.stamp = binary.BigEndian.Uint64(b[1:]), binary.BigEndian.Uint64(b[9:])
	for b = b[pageHeader:]; len(b) > 0; {
		var n [7]uint64
		for i := range n {
			width := 0
			if n[i], width = binary.Uvarint(b); width <= 0 {
				return p, errDamaged
			}
			b = b[width:]
		}
		var parts [3][]byte
		for i, length := range n[4:] {
			if length > uint64(len(b)) {
				return p, errDamaged
			}
			parts[i], b = b[:length:length], b[length:]
		}
		p.entries = append(p.entries, Entry{Kind(n[0]), int(n[1]), int64(n[2]), int64(n[3]), string(parts[0]), string(parts[1]), parts[2]})
	}
	return p, nil
}

// WithOutcome returns a copy of j that has only its stored entries, or the first so many if those are more, and that outcome of a step.
func (j *Journal) WithOutcome(entries int, outcome Entry) *Journal {
	next := New(j.JobID)
	for _, e := range j.Entries[:max(entries, j.Stored)] {
		next.Add(e)
	}
	if next.IsOpen(outcome.Command) {
		next.Add(outcome)
	}
	next.Retries.aside = j.Retries.aside
	next.Stored, next.StoredCommands, next.Pages, next.Stamp = j.Stored, j.StoredCommands, j.Pages, j.Stamp
	return next
}
