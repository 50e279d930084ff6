package turn_test

import (
	"fmt"
	"os"
	"testing"

	"parley/internal/testkit/tier"
)

// A model of "Ranges" and "Fencing" in docs/internals/lua.md: two readers and a queue, whose scripts are in model_scripts_test.go.
// It runs none of the real code, so change it along with the protocol.

const slots = 2 // of each reader

type phase uint8

const (
	working  phase = iota
	reading        // the XRANGE of a range
	waiting        // for a reply that does not come
	declined       // by plain, so turn gets the same commits
	resuming       // after a call whose outcome is unknown
	closing
)

type reader struct {
	phase      phase
	name, last uint8
	held       set
	call, late call // late is still on the wire, and its reply will be lost
	reply      reply
}

type world struct {
	queue
	clients [2]reader
	faults  int8 // how many more may happen
}

// model searches all interleavings, breadth first. messages has a letter for each number: p for plain, s for the session, and _ for a
// scheduled message, which leaves a gap. without is the rule that is switched off, and only, if set, is the one breach to look for.
type model struct {
	messages, without, only string
	all, session            set
	breach                  string
}

func (m *model) has(rule string) bool { return m.without != rule }

// unless returns s if the rule is switched off, and otherwise nothing.
func (m *model) unless(rule string, s set) set {
	if m.has(rule) {
		return 0
	}
	return s
}

func (m *model) nextName(name uint8) uint8 { return name + 1 - uint8(m.unless("resume renames", 1)) }

func (m *model) require(holds bool, breach string) {
	if !holds && m.breach == "" && (m.only == "" || m.only == breach) {
		m.breach = breach
	}
}

type stepper func(possible bool, label string, change func(*world))

// search returns the number of states, and the shortest trace to a breach.
func (m *model) search(faults int8) (states int, trace string) {
	for n, kind := range m.messages {
		if kind == 's' {
			m.session |= 1 << n
		}
		if kind != '_' {
			m.all |= 1 << n
		}
	}
	type node struct {
		world
		from  int
		label string
	}
	start := world{queue: queue{readers: [2]registration{{name: 1}, {name: 1}}}, clients: [2]reader{{name: 1}, {name: 1}}, faults: faults}
	nodes, seen, at, next := []node{{world: start}}, map[world]bool{start: true}, 0, new(world)
	step := func(possible bool, label string, change func(*world)) {
		if !possible || m.breach != "" {
			return
		}
		*next = nodes[at].world
		change(next)
		swapped := *next
		swapped.readers, swapped.clients = [2]registration{next.readers[1], next.readers[0]}, [2]reader{next.clients[1], next.clients[0]}
		if m.breach != "" || next.faults >= 0 && !seen[*next] && !seen[swapped] {
			seen[*next], nodes = true, append(nodes, node{*next, at, label})
			m.check(next)
		}
	}
	for ; at < len(nodes) && m.breach == ""; at++ {
		m.queueSteps(&nodes[at].world, step)
		m.readerSteps(&nodes[at].world, 0, step)
		m.readerSteps(&nodes[at].world, 1, step)
	}
	for n := len(nodes) - 1; m.breach != "" && n > 0; n = nodes[n].from {
		trace = fmt.Sprintf("\n%s: %+v%s", nodes[n].label, nodes[n].queue, trace)
	}
	return len(nodes), trace
}

func (m *model) queueSteps(w *world, step stepper) {
	id := (m.all &^ w.issued).first(1)
	step(id != 0, "send", func(w *world) {
		w.scheduled |= id.through() &^ w.issued &^ id
		w.stream, w.issued, w.ready, w.mixed = w.stream|id, id.through(), w.ready+1, w.mixed || id&m.session != 0
	})
	step(w.scheduled != 0, "unschedule", func(w *world) { w.scheduled &= w.scheduled - 1 }) // cancelled, or due under a new number
	step(w.mixed && w.stream == 0, "sweep", func(w *world) { w.mixed = false })
	step(w.mixed && w.stream&^w.read != 0, "file", func(w *world) { m.filePage(&w.queue) })
	for rest := w.stream; rest != 0; rest &= rest - 1 {
		step(true, "purge", func(w *world) { m.purge(&w.queue, rest.first(1)) })
	}
}

func (m *model) readerSteps(w *world, i int, step stepper) {
	c, r := &w.clients[i], &w.readers[i]
	fault := func(possible bool, label string, change func(*world)) {
		step(possible && w.faults > 0, label, func(w *world) { w.faults--; change(w) })
	}
	calls := func(commit, release set, scripts ...script) {
		for _, script := range scripts {
			next := call{script, c.name, 1, c.last, commit, release, c.held &^ commit &^ release}
			for next.number == c.last || next.number == r.call || next.number == c.late.number || next.number == c.late.last {
				next.number++ // numbers are only compared for equality, so those that nothing remembers are as good as new
			}
			cost := release.count() // or releases would never end
			step(w.faults >= cost, "call", func(w *world) { w.faults -= cost; m.answer(w, i, next) })
			fault(c.late == call{}, "no reply", func(w *world) {
				w.faults, w.clients[i].phase, w.clients[i].call, w.clients[i].late = w.faults-cost, waiting, next, next
			})
		}
	}
	for some := c.held; c.phase == working; some = (some - 1) & c.held { // each subset
		if calls(some, 0, turn, turnUnreadFirst); some&m.session == 0 {
			calls(some, 0, plain)
		}
		if some == 0 {
			break
		}
		calls(some, 0, turnSettleOnly)
		calls(0, some, turn, turnSettleOnly)
	}
	if c.phase == declined {
		calls(c.call.commit, 0, turn)
	}
	fault(c.phase == working && !m.has("only the script moves the cursor"), "NOSCRIPT", func(w *world) { // otherwise nothing has happened
		w.read |= (w.stream &^ w.read).first(slots - c.held.count()).through()
	})
	step(c.late != call{}, "late call", func(w *world) { m.run(&w.queue, i, c.late); w.clients[i].late = call{} })
	step(c.phase == waiting, "resend", func(w *world) { m.answer(w, i, c.call) })
	step(c.phase == reading, "XRANGE", func(w *world) {
		entries := w.stream & c.reply.span
		if w.clients[i].phase, w.clients[i].reply = resuming, (reply{}); entries.count() == c.reply.counted && entries&m.session == 0 {
			w.clients[i].goOn(c.name, c.call.number, c.call.kept|entries)
		}
	})
	fault(c.phase == reading, "XRANGE fails", func(w *world) { w.clients[i].phase, w.clients[i].reply = resuming, reply{} })
	step(c.phase == waiting || c.phase == resuming, "resume", func(w *world) {
		if held, number, ok := m.resume(&w.queue, i, c.call); ok {
			w.clients[i].goOn(m.nextName(c.name), number, held)
		} else {
			w.clients[i].fail()
		}
	})
	fault(c.phase == waiting || c.phase == resuming, "resume without a reply", func(w *world) { m.resume(&w.queue, i, c.call); w.clients[i].phase = resuming })
	fault(r.name != 0 && !r.expired, "lease ends", func(w *world) { w.readers[i].expired = true })
	step(r.expired, "reap", func(w *world) { m.forget(&w.queue, i) })
	step(c.phase == closing && r.name != 0 && !r.expired, "release", func(w *world) { m.forget(&w.queue, i) })
}

func (c *reader) goOn(name, last uint8, held set) {
	*c = reader{name: name, last: last, held: held, late: c.late}
}

func (c *reader) fail() { *c = reader{phase: closing, late: c.late} }

// answer runs a call whose reply arrives.
func (m *model) answer(w *world, i int, request call) {
	switch c, out := &w.clients[i], m.run(&w.queue, i, request); {
	case out.fenced:
		c.fail()
	case out.declined && c.phase == waiting: // the late copy may yet commit. Without one, turn might as well have been called first
		c.phase = declined
	case out.span != 0:
		c.phase, c.call, c.reply = reading, request, out
	case out.declined, out.units|request.commit|request.release == 0:
		c.goOn(c.name, c.last, c.held)
	default:
		c.goOn(c.name, request.number, request.kept|out.units)
	}
}

// check tests the invariants of a state. It then reaps both readers, after which a new one must be able to drain the queue.
func (m *model) check(w *world) {
	var live, recorded set
	for i, r := range w.readers {
		if c := &w.clients[i]; r.name != 0 && !r.expired {
			held := c.held &^ c.call.commit &^ c.call.release
			m.require(live&held == 0, "two holders")
			live |= held
		}
		recorded |= r.lines | r.span
	}
	m.require(w.stream|w.ended == w.issued&m.all, "lost")
	m.require(live&^w.stream == 0, "deleted while held")
	m.require(live&m.session&^(w.stream&m.session).first(1) == 0, "session out of order")
	m.require(w.locked == (w.stream&recorded).count() && w.ready == (w.stream&^recorded).count(), "wrong counters")
	q := w.queue
	for i := range q.readers {
		if q.readers[i].name != 0 {
			m.forget(&q, i)
		}
	}
	m.require(q.locked == 0 && q.ready == q.stream.count(), "wrong counters")
	q.readers[0] = registration{name: 1}
	for held, round := set(0), 0; round <= len(m.messages); round++ {
		held = m.run(&q, 0, call{script: turn, name: 1, commit: held}).units
	}
	m.require(q.stream == 0, "stranded")
	m.require(q.locked == 0 && q.ready == 0, "wrong counters")
}

func TestTheModelKeepsTheGuarantees(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	searches := map[string]int8{"pp_p": 1, "pss": 1, "sps": 1, "sss": 1, "pp": 2, "ss": 2}
	if os.Getenv("PARLEY_MODEL") == "full" {
		searches = map[string]int8{"p_p": 2, "ppp": 2, "pss": 2, "pp_pp": 1, "ppss": 1, "ss": 3}
	}
	for messages, faults := range searches {
		m := model{messages: messages}
		states, trace := m.search(faults)
		if m.breach != "" || states < 1000 {
			t.Errorf("%s: %q after %d states%s", messages, m.breach, states, trace)
		}
		t.Logf("%s with %d faults: %d states", messages, faults, states)
	}
}

func TestTheModelNeedsEachRule(t *testing.T) {
	tier.NoRace(t)
	for _, c := range []struct{ without, messages, want string }{
		{"fence: lease", "p", "stranded"},
		{"fence: call number", "p", "committed twice"},
		{"only the script moves the cursor", "p", "stranded"},
		{"list_held", "p", "stranded"},
		{"the record keeps earlier units", "pp", "stranded"},
		{"the record forgets the last range", "p", "two holders"},
		{"resume renames", "p", "deleted while held"},
		{"resume returns unknown units", "p", "stranded"},
		{"count only across known gaps", "_p", "wrong counters"},
		{"count without scheduled numbers", "_p", "wrong counters"},
		{"no range past returned messages", "p_p", "wrong counters"},
		{"no range with sessions", "ss", "session out of order"},
		{"trim only the head", "pp", "lost"},
		{"holder_of asks the records", "p", "deleted while held"},
		{"read and unheld is backlog", "s", "wrong counters"},
		{"claim with FORCE", "s", "stranded"},
		{"file behind the backlog", "ss", "session out of order"},
		{"return to the front", "ss", "session out of order"},
	} {
		m := model{messages: c.messages, without: c.without, only: c.want}
		if m.search(2); m.breach == "" {
			t.Errorf("without %q: no trace to %q", c.without, c.want)
		}
	}
}
