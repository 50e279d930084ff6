package turn_test

import (
	"math/bits"
	"slices"
)

// set has a bit for each sequence number.
type set uint8

func (s set) count() int8 { return int8(bits.OnesCount8(uint8(s))) }

// through returns all numbers up to the highest of s.
func (s set) through() set { return 1<<bits.Len8(uint8(s)) - 1 }

// first returns the n lowest numbers of s.
func (s set) first(n int8) (lowest set) {
	for ; n > 0; n-- {
		lowest, s = lowest|s&-s, s&(s-1)
	}
	return lowest
}

// registration is what Redis has of one reader.
type registration struct {
	name                uint8 // 0: not registered
	expired, hasSession bool
	call                uint8 // the record: its call number,
	lines, span         set   // the units with a line of their own, the range,
	counted             int8  // and the slots of that range
	pending             set
}

// queue is the keys of one queue with one session. Its methods are the scripts, and are named after their Lua functions.
type queue struct {
	stream, issued, read set    // issued: up to the lane's top; read: up to the group's cursor
	waiting, returned    set    // pending for the consumer "backlog"; in bp
	scheduled            set    // schn
	backlog              [4]set // the session's list
	ready, locked        int8
	mixed                bool // meta.plain is 0
	readers              [2]registration
	ended                set // not in Redis: what was committed or purged
}

func (q *queue) pending() set { return q.waiting | q.readers[0].pending | q.readers[1].pending }

func (q *queue) xack(ids set) {
	q.waiting, q.readers[0].pending, q.readers[1].pending = q.waiting&^ids, q.readers[0].pending&^ids, q.readers[1].pending&^ids
}

// xclaim is XCLAIM with FORCE.
func (q *queue) xclaim(consumer *set, ids set) {
	q.xack(ids)
	*consumer |= ids & q.stream
}

func (q *queue) lineUp(id set) { q.backlog[slices.Index(q.backlog[:], 0)] = id }

func (q *queue) unfile(id set) {
	_ = slices.DeleteFunc(q.backlog[:], func(filed set) bool { return filed == id })
	q.returned &^= id
}

func (q *queue) sessionLocked() bool { return q.readers[0].hasSession || q.readers[1].hasSession }

type script uint8

const (
	plain script = iota
	turn
	turnUnreadFirst // turn keeps a place for unread entries, so they may also come before the backlog
	turnSettleOnly
)

// call is a request for plain or turn. Unless it only settles, it offers every slot that kept leaves free.
type call struct {
	script                script
	name, number, last    uint8
	commit, release, kept set
}

type reply struct {
	declined, fenced bool
	units, span      set
	counted          int8
}

// run is plain or turn. A range that turn delivers is one that plain would deliver too, so only plain has that branch here.
func (m *model) run(q *queue, i int, c call) (out reply) {
	r, free := &q.readers[i], slots-c.kept.count()
	if m.has("fence: lease") && (r.name != c.name || r.expired) || m.has("fence: call number") && r.call != c.last {
		return reply{fenced: true}
	}
	switch c.script {
	case turnSettleOnly:
		free = 0
	case plain:
		if out = m.findRange(q, min(free, q.ready)); out.declined {
			return out
		}
	}
	m.removeSettled(q, c.commit)
	m.back(q, r, c.release)
	r.hasSession = r.hasSession && c.commit&m.session == 0
	if q.read |= out.span.through(); c.script == turnUnreadFirst {
		out.units = m.handLane(q, r, free)
	}
	if c.script != plain {
		out.units |= m.handBacklog(q, r, free-out.units.count())
		out.units |= m.handLane(q, r, free-out.units.count())
	}
	delivered := out.counted + out.units.count()
	q.ready, q.locked = q.ready-delivered, q.locked+delivered-c.commit.count()
	if delivered > 0 || c.commit|c.release != 0 {
		r.span = out.span | m.unless("the record forgets the last range", r.span)
		r.call, r.lines, r.counted = c.number, out.units|c.kept&^m.unless("the record keeps earlier units", c.kept), out.counted
	}
	return out
}

// findRange is counted_range, or else read_range.
func (m *model) findRange(q *queue, count int8) reply {
	numbers, entries := q.issued&^q.read, (q.stream &^ q.read).first(count)
	span, gaps := numbers.first(count), numbers.count()-q.ready
	counted := (span&^q.scheduled | m.unless("count without scheduled numbers", span)).count()
	switch {
	case m.has("no range with sessions") && q.mixed, m.has("no range past returned messages") && q.returned != 0:
		return reply{declined: true}
	case counted > 0 && (gaps == 0 || gaps == (numbers&q.scheduled).count() || !m.has("count only across known gaps")):
		return reply{span: span, counted: counted}
	}
	m.require(entries.count() == count, "MISCOUNTED")
	return reply{span: entries.through() &^ q.read, counted: count}
}

func (m *model) removeSettled(q *queue, ids set) {
	m.require(q.ended&ids == 0, "committed twice")
	isRow, before := ids != 0 && ids&(ids+ids&-ids) == 0, ids.through()&^ids
	if isRow && q.pending()&ids.through() == 0 && (q.stream&before == 0 || !m.has("trim only the head")) {
		q.stream &^= before // cut_off
	}
	q.xack(ids)
	q.stream, q.ended = q.stream&^ids, q.ended|ids
}

// handBacklog is hand_plain and hand_groups.
func (m *model) handBacklog(q *queue, r *registration, free int8) set {
	ids := q.returned.first(free)
	q.returned &^= ids
	if head := q.backlog[0]; head != 0 && ids.count() < free && !q.sessionLocked() {
		q.unfile(head)
		ids |= head
	}
	got := ids & q.stream &^ m.unless("claim with FORCE", ^q.pending())
	q.xclaim(&r.pending, got)
	q.ready -= (ids &^ got).count() // note_lost
	r.hasSession = r.hasSession || got&m.session != 0
	return got
}

// handLane reads unread entries into the pending list, and files those that must wait for their session.
func (m *model) handLane(q *queue, r *registration, free int8) (got set) {
	for got.count() < free && q.stream&^q.read != 0 {
		id := (q.stream &^ q.read).first(1)
		q.read |= id.through()
		if id&m.session != 0 && (q.sessionLocked() || q.backlog[0] != 0 && m.has("file behind the backlog")) {
			q.xclaim(&q.waiting, id)
			q.lineUp(id)
		} else {
			q.xclaim(&r.pending, id)
			got, r.hasSession = got|id, r.hasSession || id&m.session != 0
		}
	}
	return got
}

// filePage files the next unread entry. That of a session does not enter the pending list.
func (m *model) filePage(q *queue) {
	id := (q.stream &^ q.read).first(1)
	if q.read |= id.through(); id&m.session != 0 {
		q.lineUp(id)
	} else {
		q.xclaim(&q.waiting, id)
		q.returned |= id
	}
}

// back returns delivered messages to the queue.
func (m *model) back(q *queue, r *registration, ids set) {
	q.xclaim(&q.waiting, ids)
	q.returned |= ids &^ m.session
	q.ready, q.locked = q.ready+ids.count(), q.locked-ids.count()
	for rest := ids & m.session; rest != 0; rest &= rest.through() >> 1 {
		newest := rest &^ (rest.through() >> 1)
		if r.hasSession = false; m.has("return to the front") {
			q.backlog = [4]set{newest, q.backlog[0], q.backlog[1], q.backlog[2]}
		} else {
			q.lineUp(newest)
		}
	}
}

// orphans returns all that a reader holds, except for known. Like reap, release and resume it goes by the pending list, after list_held.
func (m *model) orphans(q *queue, r *registration, known set) (stillHeld set) {
	if m.has("list_held") {
		q.xclaim(&r.pending, r.lines&^m.session|r.span)
	}
	inRange := (r.pending &^ r.lines).first(r.counted)
	missing, strays := r.counted-inRange.count(), (r.pending &^ r.lines &^ inRange).count()
	m.back(q, r, r.pending&^known)
	q.ready, q.locked = q.ready+missing-strays, q.locked-missing+strays
	return r.pending
}

// forget is reap, and release. They differ only in counting attempts, which the model leaves out.
func (m *model) forget(q *queue, i int) {
	m.orphans(q, &q.readers[i], 0)
	q.readers[i] = registration{}
}

// resume moves the known units to the reader's next name. It returns them with the record's call number, unless the reader is fenced.
func (m *model) resume(q *queue, i int, c call) (held set, number uint8, ok bool) {
	r, known := &q.readers[i], c.kept
	repeated := r.name == c.name+1
	if !repeated && (r.name != c.name || r.expired) || r.call != c.number && r.call != c.last {
		return 0, 0, false
	}
	if r.call != c.number {
		known |= c.commit | c.release
	}
	if !repeated {
		held = m.orphans(q, r, known|m.unless("resume returns unknown units", r.span))
		*r = registration{name: m.nextName(c.name), hasSession: r.hasSession, call: r.call, lines: held & known, pending: held & known}
	}
	return r.pending & known, r.call, true
}

// purge is purge_entry with holder_of.
func (m *model) purge(q *queue, id set) {
	a, b := &q.readers[0], &q.readers[1]
	unlisted := id & q.read &^ q.pending()
	named := (a.lines|b.lines)&^m.session | a.span | b.span
	if id&(a.pending|b.pending) != 0 || unlisted&named != 0 && m.has("holder_of asks the records") {
		return
	}
	if id&q.waiting != 0 || unlisted != 0 && m.has("read and unheld is backlog") {
		q.unfile(id)
	}
	q.xack(id)
	q.stream, q.ended, q.ready = q.stream&^id, q.ended|id, q.ready-1
}
