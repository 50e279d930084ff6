package postgres

import (
	"slices"
	"strings"
	"testing"
)

// A model of the rules for jobs in docs/internals/receipts.md. It has one host, since model_test.go covers several.
//
// The workflow order starts a child with its first commit, needs a signal for the second and the child's result for the third. The child has two
// commits. repeat is a plain job with order's id: a sender's retry, or the id's next run. With "cancel", order's last commit cancels a delayed job.

type jobName uint8

const (
	noJob jobName = iota
	order
	child
	repeat
)

var (
	commitsOf = [...]uint8{order: 3, child: 2, repeat: 1}
	idOf      = [...]int{order: 0, child: 1, repeat: 0}
)

type jobState uint8

const (
	jobReady jobState = iota
	jobWaiting
	jobEnded
)

// jobRecord is the job that an id names.
type jobRecord struct {
	started, runs    jobName // they differ once a repeat has adopted order's journal
	state            jobState
	pages            uint8
	key              uint8 // of its message, in the inbox
	result           bool
	signal, reported bool // its mail
	held             bool
}

type jobRedis struct {
	jobs          [2]jobRecord
	applied       uint8 // bits of receipts
	orderSent     bool  // by an upstream queue, which sends again after a loss
	childTravels  bool  // its start is on the way between two nodes
	orderRestored bool
	fenced        bool
	cancelled     bool // the delayed job is
}

// jobReceipt is a commit of a job. With page 0 it is the outbox's, and starts that job.
type jobReceipt struct {
	job, deliveredAs jobName
	page             uint8
}

type jobHost struct {
	step      hostStep
	unit      jobRecord
	receipt   int // -1 if the inbox had the message
	fromReset bool
}

type jobWorld struct {
	redis, snapshot jobRedis
	losses          uint8
	host            jobHost
	keys            uint32
	receipts        [7]jobReceipt
	sealed          int
	sql             [4]uint8 // commits of each job
	repeatSent      bool
	repeatOwed      bool // it came after order's last commit, so it must run
	endSeen         bool // Redis has shown order as ended, so a client expects its id to be free
	cancelHeld      bool // Redis has had the cancel
}

type jobModel struct{ protocolModel }

func (m *jobModel) start(w *jobWorld, job jobName) {
	record := &w.redis.jobs[idOf[job]]
	ranBefore := job == order && w.redis.orderRestored && m.has("a start that returns")
	switch {
	case job == child && record.started != noJob:
		m.report(w, record)
	case record.started != noJob && record.state != jobEnded, ranBefore:
	default:
		*record = jobRecord{started: job, runs: job, key: uint8(job) << 3}
	}
}

func (m *jobModel) report(w *jobWorld, record *jobRecord) {
	if parent := &w.redis.jobs[0]; record.runs == child && record.state == jobEnded && parent.runs == order && parent.state != jobEnded {
		parent.reported, parent.state = true, jobReady
	}
}

func (m *jobModel) end(w *jobWorld, record *jobRecord) {
	m.require(record.pages == commitsOf[record.runs] && record.result, "completed half-run")
	record.state, w.endSeen = jobEnded, w.endSeen || record.runs == order
	m.report(w, record)
}

func (r *jobRecord) waits() bool {
	return r.runs == order && (r.pages == 1 && !r.signal || r.pages == 2 && !r.reported)
}

// fileNext consumes the job's message. The next one has a new uid.
func (m *jobModel) fileNext(w *jobWorld, record *jobRecord) {
	if record.pages == 0 || record.pages == commitsOf[record.runs] {
		m.end(w, record)
		return
	}
	if record.key, record.state = uint8(record.runs)<<3|w.losses/2<<2|record.pages, jobReady; record.waits() {
		record.state = jobWaiting
	}
}

// applyReceipt does nothing unless the earlier receipts of the same id are applied.
func (m *jobModel) applyReceipt(w *jobWorld, number int, inTurn bool) {
	r := w.receipts[number]
	if w.redis.applied&(1<<number) != 0 || r.page > 0 && m.lacksReceipt(w, idOf[r.job], number) {
		return
	}
	if inTurn && w.redis.fenced {
		return
	}
	if w.redis.applied |= 1 << number; r.page == 0 {
		m.start(w, r.job)
		return
	}
	if m.may("cancel") && r.job == order && r.page == commitsOf[order] {
		w.redis.cancelled, w.cancelHeld = true, true
	}
	w.redis.childTravels = w.redis.childTravels || r.job == order && r.page == 1
	record := &w.redis.jobs[idOf[r.job]]
	if record.runs != r.job && r.page == 1 {
		m.restore(w, record, r.job)
	}
	if record.runs != r.job || record.state == jobEnded {
		return
	}
	record.pages, record.result = r.page, r.page == commitsOf[r.job]
	switch {
	case inTurn:
	case record.result && record.started != r.deliveredAs && m.has("a repeat after the end") && m.may("older release"):
		*record = jobRecord{started: repeat, runs: repeat, key: uint8(repeat) << 3}
	case record.result && m.has("a receipt ends its job"):
		m.end(w, record)
	case record.state == jobWaiting && m.has("timer"):
		record.state = jobReady
	}
}

func (m *jobModel) restore(w *jobWorld, record *jobRecord, job jobName) {
	w.redis.orderRestored = w.redis.orderRestored || job == order
	switch taken := record.started != noJob && record.state != jobEnded; {
	case !m.has("restore"):
	case taken && m.has("adoption") && m.may("older release"):
		record.runs = job
	case !taken:
		*record = jobRecord{started: job, runs: job, key: uint8(job)<<3 | 4}
	}
}

func (m *jobModel) lacksReceipt(w *jobWorld, id, below int) bool {
	for number, r := range w.receipts[:below] {
		if r.page > 0 && idOf[r.job] == id && w.redis.applied&(1<<number) == 0 {
			return true
		}
	}
	return false
}

func (w *jobWorld) seal(r jobReceipt) {
	w.receipts[w.sealed] = r
	w.sealed++
}

// claimAndCommit is a whole transaction, or its postponement.
func (m *jobModel) claimAndCommit(w *jobWorld) {
	h := &w.host
	job, id := h.unit.runs, idOf[h.unit.runs]
	switch h.step, h.receipt = committed, -1; {
	case h.fromReset || m.lacksReceipt(w, id, w.sealed):
		w.dropHost()
	case w.keys&(1<<h.unit.key) != 0, h.unit.waits(), h.unit.pages == commitsOf[job]:
	default:
		m.require(w.sql[job] == h.unit.pages, "SQL twice")
		m.require(job != repeat || w.sql[order] == 0 || w.sql[order] == commitsOf[order], "two jobs with one id")
		if m.breach == "" {
			w.keys, h.receipt = w.keys|1<<h.unit.key, w.sealed
			w.sql[job]++
			w.seal(jobReceipt{job, h.unit.started, w.sql[job]})
		}
	}
}

func (w *jobWorld) dropHost() {
	if w.host.step != idle && !w.host.fromReset {
		w.redis.jobs[idOf[w.host.unit.runs]].held = false
	}
	w.host = jobHost{}
}

// work returns the steps that need no fault and no sender.
func (m *jobModel) work(w jobWorld) (next []jobWorld) {
	step := func(possible bool, change func(*jobWorld)) {
		if after := w; possible {
			if change(&after); after != w {
				next = append(next, after)
			}
		}
	}
	for number, r := range w.receipts[:w.sealed] {
		if w.redis.applied&(1<<number) == 0 {
			step(r.page == 0 || !w.redis.jobs[idOf[r.job]].held, func(w *jobWorld) { m.applyReceipt(w, number, false) })
			if m.has("commit order") {
				break
			}
		}
	}
	step(w.host.step == received, m.claimAndCommit)
	step(w.host.step == committed, func(w *jobWorld) {
		if !w.host.fromReset {
			if w.host.receipt >= 0 {
				m.applyReceipt(w, w.host.receipt, true)
			}
			m.fileNext(w, &w.redis.jobs[idOf[w.host.unit.runs]])
		}
		w.dropHost()
	})
	isOpen, isSwept := !w.redis.fenced, w.redis.applied == 1<<w.sealed-1
	step(isSwept || !m.has("the whole sweep"), func(w *jobWorld) { w.redis.fenced = false })
	if isDelivered := m.may("cancel") && isOpen && !w.redis.cancelled; isDelivered {
		m.require(!w.cancelHeld, "cancelled job ran")
	}
	step((isOpen || isSwept) && w.redis.childTravels, func(w *jobWorld) { w.redis.childTravels = false; m.start(w, child) })
	step(isOpen && m.may("upstream") && !w.redis.orderSent, func(w *jobWorld) { w.redis.orderSent = true; m.start(w, order) })
	for id, record := range w.redis.jobs {
		inUse := w.host.step != idle && !w.host.fromReset && idOf[w.host.unit.runs] == id
		step(record.held && !inUse, func(w *jobWorld) { w.redis.jobs[id].held = false }) // the lock of a snapshot expires
		step(isOpen && w.host.step == idle && record.runs != noJob && record.state == jobReady && !record.held, func(w *jobWorld) {
			w.host, w.redis.jobs[id].held = jobHost{step: received, unit: record}, true
		})
	}
	// A signal that a commit has read is never sent again. A parent repeats its request to a silent child.
	parent := w.redis.jobs[0]
	waiting := isOpen && parent.runs == order && parent.state == jobWaiting
	step(waiting && w.sql[order] == 1, func(w *jobWorld) { w.redis.jobs[0].signal, w.redis.jobs[0].state = true, jobReady })
	step(waiting && parent.waits() && parent.pages == 2, func(w *jobWorld) { m.start(w, child) })
	return next
}

// faults returns what failures and senders do.
func (m *jobModel) faults(w jobWorld) (next []jobWorld) {
	step := func(possible bool, change func(*jobWorld)) {
		if after := w; possible {
			change(&after)
			next = append(next, after)
		}
	}
	step(w.host.step != idle, (*jobWorld).dropHost)
	step(w.losses == 0, func(w *jobWorld) { w.snapshot, w.losses = w.redis, 1 })
	step(w.losses == 1, func(w *jobWorld) {
		w.redis, w.snapshot, w.losses, w.host.fromReset = w.snapshot, jobRedis{}, 2, w.host.step != idle
		w.redis.fenced = m.has("fence")
	})
	step(m.may("client") && w.losses < 2 && !w.redis.orderSent, func(w *jobWorld) { w.redis.orderSent = true; m.start(w, order) })

	current := w.redis.jobs[0]
	idIsFree, orderEnded := current.started == noJob || current.state == jobEnded, w.sql[order] == commitsOf[order]
	mayRetry := m.may("retry") && !w.redis.fenced && (idIsFree || w.endSeen) || m.may("older release") && idIsFree
	step(mayRetry && !w.repeatSent && w.losses == 2, func(w *jobWorld) {
		w.repeatSent, w.repeatOwed = true, orderEnded
		m.start(w, repeat)
	})
	step(m.may("outbox") && !w.repeatSent && orderEnded && current.state == jobEnded, func(w *jobWorld) {
		w.repeatSent, w.repeatOwed = true, true
		w.seal(jobReceipt{job: repeat})
	})
	return next
}

// search checks the states in which no work is left, and returns how many states there are.
func (m *jobModel) search() int {
	seen, open := map[jobWorld]bool{}, []jobWorld{{}}
	for ; len(open) > 0 && m.breach == ""; open = open[1:] {
		w := open[0]
		work := m.work(w)
		if len(work) == 0 {
			m.require(w.sql[order] == 0 || w.sql[order] == commitsOf[order] && w.sql[child] == commitsOf[child], "stranded")
			m.require(!w.repeatOwed || w.sql[repeat] == 1, "start lost")
		}
		for _, next := range slices.Concat(work, m.faults(w)) {
			if !seen[next] {
				seen[next], open = true, append(open, next)
			}
		}
	}
	return len(seen)
}

func TestTheModelOfJobsKeepsTheGuarantee(t *testing.T) {
	for _, events := range []string{"client, retry", "client, outbox", "upstream", "client, cancel", "client, older release"} {
		m := jobModel{protocolModel{events: events}}
		if states := m.search(); m.breach != "" || states < 1000 {
			t.Errorf("%s: %q after %d states", events, m.breach, states)
		}
	}
}

func TestTheModelOfJobsNeedsEachRule(t *testing.T) {
	for _, c := range []struct{ without, events, want string }{
		{"restore", "upstream", "completed half-run"},
		{"restore", "client", "completed half-run|stranded"},
		{"timer", "client", "stranded"},
		{"a start that returns", "upstream", "completed half-run"},
		{"fence", "client, retry", "two jobs with one id|start lost"},
		{"fence", "client, cancel", "cancelled job ran"},
		{"the whole sweep", "client, cancel", "cancelled job ran"},
		{"adoption", "client, older release", "two jobs with one id"},
		{"a repeat after the end", "client, older release", "start lost"},
		{"a receipt ends its job", "client, outbox", "start lost"},
		{"commit order", "client, outbox", "start lost"},
	} {
		m := jobModel{protocolModel{events: c.events, without: c.without}}
		if m.search(); !slices.Contains(strings.Split(c.want, "|"), m.breach) {
			t.Errorf("without %q: got %q, want %q", c.without, m.breach, c.want)
		}
	}
}
