package main

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/broker"
	"parley/test/swarm/internal/program"
)

// checker compares the evidence with the programs and the history. It knows the manual's promises, and nothing of how the broker keeps them.
type checker struct {
	*plan
	*history
	*evidence
	sightings map[actionKey][]sighting
	attempted map[actionKey][]*program.Mark // also without a commit
	rerunOf   map[string]*broker.Job        // by program: the job that a scene has rerun
	visited   map[actionKey]bool
	results   map[string]bool  // the attempts that a completed job may have as its result
	heard     map[string]bool  // signals, by value
	stranded  map[string]int64 // by queue: signals that are taken to wait for an evicted job
	problems  []string

	startedAfter map[string][]string // by the id that a program was drawn with; see noteStarted
}

// actionKey names an action that may commit once.
type actionKey struct {
	program, run string
	call         int
}

// sighting is one effect of an attempt.
type sighting struct {
	place string
	*program.Mark
}

// task is a program with what the history says about it.
type task struct {
	*program.Program
	queue     *entity
	run       string
	started   certainty
	doubt     *excuse   // why it was only maybe started; nil if that needs no excuse
	jobID     string    // "": unknown, or shared with other programs
	from      string    // the attempt that sent it
	since     time.Time // it was not started before
	arrived   time.Time // its queue had it by then; zero: unknown
	ended     time.Time // its job had ended by then; zero: unknown
	notBefore time.Time // it may not run before
	priority  int       // 0: unknown
	givenUpAt int64     // when an ancestor began to undo, restarted or ended, in Unix microseconds; 0: unknown
	signals   []request

	stoppable     bool      // somebody may have cancelled it
	stoppableFrom time.Time // but not before

	sharesSignals         bool // with the other jobs of its id
	mayStartAgain         bool // as a new message, since Redis may have lost the first
	mayComeFromOtherBatch bool // its sender, or an ancestor, was in a batch whose commit Redis may have lost
	mayLackConversation   bool
}

// mayBeCancelledBy reports whether a cancel can explain what the task did at that time, which is zero if unknown.
func (t *task) mayBeCancelledBy(at time.Time) bool {
	return t.stoppable && (at.IsZero() || !at.Before(t.stoppableFrom))
}

func newChecker(p *plan, h *history, found *evidence) *checker {
	c := &checker{
		plan: p, history: h, evidence: found, sightings: map[actionKey][]sighting{}, attempted: map[actionKey][]*program.Mark{},
		rerunOf: map[string]*broker.Job{}, visited: map[actionKey]bool{}, results: map[string]bool{}, heard: map[string]bool{},
		stranded: map[string]int64{}, startedAfter: map[string][]string{},
	}
	for _, e := range h.every(rerunJob) {
		c.rerunOf[e.subject] = e.job
	}
	for _, place := range slices.Sorted(maps.Keys(found.marks)) {
		for i := range found.marks[place] {
			mark := &found.marks[place][i]
			key := c.actionOf(mark)
			c.sightings[key] = append(c.sightings[key], sighting{place, mark})
			c.attempted[key] = append(c.attempted[key], mark)
		}
	}
	for i := range found.attempts {
		key := c.actionOf(&found.attempts[i])
		c.attempted[key] = append(c.attempted[key], &found.attempts[i])
	}
	for key := range c.attempted {
		c.noteStarted(key.program)
	}
	for _, e := range h.every(completed) {
		c.noteStarted(e.subject)
	}
	return c
}

func check(p *plan, h *history, found *evidence) []string {
	h.forgetExcuses()
	c := newChecker(p, h, found)
	for _, place := range slices.Sorted(maps.Keys(found.marks)) {
		c.checkSinkOrder(place)
	}
	for _, client := range p.allClients() {
		c.checkClient(client)
	}
	for _, client := range p.clients {
		if client.listener != nil {
			c.checkListener(client.listener)
		}
	}
	for _, s := range p.scenes {
		if s.check != nil {
			s.check(c)
		}
	}
	for key := range c.sightings {
		if !c.visited[key] {
			c.fail(1, "%+v has effects, but is no action of a program", key)
		}
	}
	for _, text := range found.garbage {
		c.fail(1, "%s, which no program sends", text)
	}
	c.checkEndpoints()
	c.checkKeysAreUnique()
	c.checkResults()
	c.checkUploads()
	return c.problems
}

func (c *checker) actionOf(mark *program.Mark) actionKey {
	return actionKey{mark.Program, c.runOf(mark), mark.Call}
}

func (c *checker) fail(rule int, format string, args ...any) {
	c.problems = append(c.problems, fmt.Sprintf("rule %d: ", rule)+fmt.Sprintf(format, args...))
}

func (c *checker) checkClient(client *client) {
	var ordered []*program.Mark
	for i, m := range client.messages {
		sent, send := c.sent(client, m.ID)
		t := task{Program: m.Program, queue: client.queue, started: sent, doubt: c.doubtOf(&send), since: send.begin, notBefore: send.begin.Add(millis(m.delay))}
		if isDirect := !client.viaInlet && !client.outbox && client.style != dialog && client.style != scheduled; isDirect && sent == surely {
			t.arrived = send.end
		}
		t.mayStartAgain = slices.ContainsFunc(c.find(sendMessage, m.ID), func(e event) bool { return c.overlapsLoss(&e) })
		switch client.style {
		case scheduled:
			c.checkSchedule(t)
			continue
		case dialog:
			t.mayLackConversation = c.mayLackConversation(client)
		case job:
			t.jobID, t.signals, t.priority = client.name, client.requests, client.priority
			if client.listener != nil {
				t.signals = client.listener.signals
			}
			t.stoppable, t.stoppableFrom = c.firstCancel(client)
		case reusedID:
			if client.items != nil {
				t.signals, t.sharesSignals = client.items, true
				t.started, t.doubt = c.mayHaveRun(sendMessage, m.ID)
			}
		case debounced:
			if !slices.Contains(c.valuesOf(client.queue, "jobs.max_wait"), any("200ms")) {
				t.notBefore = t.notBefore.Add(millis(debounceMillis))
			}
			replaces := func(later message) bool { return c.since(time.Time{}, sendMessage, later.ID) }
			if t.started == surely && slices.ContainsFunc(client.messages[i+1:], replaces) {
				t.started, t.doubt = maybe, debouncedStart
			}
		}
		ends := slices.DeleteFunc(c.checkTask(t), c.mayBeForgotten)
		if len(ends) > 0 && sent == surely && !c.excused(resubmitOrder.onlyIf(len(c.find(reordered, m.ID)) > 0), m.ID) {
			ordered = append(ordered, ends[0])
		}
	}
	if client.style == session || client.style == dialog || client.sharesID() {
		c.checkOrder(client, ordered)
	}
}

// firstCancel reports whether anybody may have cancelled the client's job, and when the first of them began.
func (c *checker) firstCancel(client *client) (found bool, at time.Time) {
	id := client.messages[0].ID
	calls := slices.Concat(c.find(cancelJob, id), c.find(forceCancel, id))
	for _, canceller := range client.cancellers {
		calls = append(calls, c.find(sendMessage, canceller.messages[0].ID)...)
	}
	for _, e := range calls {
		mayCount := e.answer != rejected || c.overlapsLoss(&e)
		if mayCount && (!found || e.begin.Before(at)) {
			found, at = true, e.begin
		}
	}
	return found, at
}

func (c *checker) checkSchedule(t task) {
	runs := map[string]bool{}
	for key := range c.sightings {
		if key.program == t.ID {
			runs[key.run] = true
		}
	}
	external := c.find(completed, t.ID)
	for _, e := range external {
		c.results[e.mark.Attempt] = true
	}
	ran, _ := c.happened(sawRun, t.ID)
	wasDisabled := c.since(t.since, "make send_disabled", t.queue.name) || c.since(t.since, "make disabled", t.queue.name)
	if ran == surely && len(runs)+len(external) == 0 && !wasDisabled && !c.excused(c.vanishing(t), t.ID) {
		c.fail(1, "the schedule of %s reports a run, which has no effect", t.ID)
	}
	c.checkRunsOnDemand(t, len(runs))
	c.checkOverlap(t)
	for t.run = range runs {
		t.started, t.doubt = maybe, nil
		c.checkTask(t)
	}
}

// checkTask checks a program and all that it starts. It returns the attempts that may have completed it: at most one, unless its consumer is external.
func (c *checker) checkTask(t task) (ends []*program.Mark) {
	if t.Action != nil {
		ends = c.checkMessage(t)
	} else if end := c.checkWorkflow(t); end != nil {
		ends = append(ends, end)
	}
	for _, end := range ends {
		c.results[end.Attempt] = true
	}
	return ends
}

// checkMessage checks a message, or a job that is no workflow.
func (c *checker) checkMessage(t task) (ends []*program.Mark) {
	if t.queue.consumer != handler {
		ends = c.checkExternal(t)
	} else if mark := c.checkAction(t, 0, t.Action); mark != nil {
		ends, t.jobID = append(ends, mark), c.jobOf(t, mark)
		c.checkCancel(t, cancelJob, mark)
		c.checkCancel(t, forceCancel, mark)
		if c.evidence.morgue[t.ID] && t.run == "" && !t.queue.expires {
			c.fail(1, "%s has committed, and is a forwarded dead letter too", t.ID)
		}
	}
	if len(ends) == 0 {
		c.checkUncommitted(t)
	}
	if t.queue.is(jobQueue) {
		c.checkJob(t, ends)
	}
	return ends
}

// checkUncommitted checks that a message or job without a commit had a reason.
func (c *checker) checkUncommitted(t task) {
	t.ended = c.finishOf(t)
	switch {
	case t.started != surely:
		c.excused(t.doubt, t.ID)
	case !t.mayBeCancelledBy(t.ended) && !c.excused(c.vanishing(t), t.ID):
		c.fail(1, "%s was accepted by %q, and never committed", t.ID, t.queue.name)
	}
}

// checkAction returns the attempt that committed an action, or nil. That attempt must have each effect once, and no other attempt any.
func (c *checker) checkAction(t task, call int, a *program.Action) (mark *program.Mark) {
	key := actionKey{t.ID, t.run, call}
	c.visited[key] = true
	c.checkAttempts(t, call, c.attempted[key])
	if seen := c.sightings[key]; len(seen) > 0 {
		mark = seen[0].Mark
		t.arrived = time.UnixMicro(mark.At)
		c.checkEffects(t, call, a, seen)
		c.checkTiming(t, mark)
	}
	c.checkStarts(t, a, mark)
	return mark
}

func (c *checker) checkEffects(t task, call int, a *program.Action, seen []sighting) {
	first, missing := seen[0], map[string]int{}
	for _, target := range a.Sends {
		for _, place := range c.arrivals[target] {
			missing[place]++
		}
	}
	if a.SQL {
		missing[sqlTable]++
	}
	if a.Upload > 0 && len(c.find(uploaded, first.Attempt)) == 0 {
		c.fail(1, "call %d of %s: %s committed, but its upload never arrived", call, t.ID, describe(first.Mark))
	}
	mayLoseReply := (t.started != surely || t.mayLackConversation) && len(c.find(discarded, first.Attempt)) > 0
	if a.Reply && !c.excused(lostDialog.onlyIf(mayLoseReply), t.ID) {
		missing[c.home.name]++
	}
	for _, s := range seen {
		switch {
		case s.SandboxFault != "":
			c.fail(1, "call %d of %s ran in a wrong sandbox: %s", call, t.ID, s.SandboxFault)
			return
		case s.Doomed:
			c.fail(1, "call %d of %s: attempt %s failed, but has an effect in %q", call, t.ID, s.Attempt, s.place)
			return
		case s.Attempt != first.Attempt:
			c.fail(1, "call %d of %s committed twice: %s in %q, and %s in %q", call, t.ID, describe(first.Mark), first.place, describe(s.Mark), s.place)
			return
		}
		missing[s.place]--
	}
	for place, n := range missing {
		if n < 0 {
			c.fail(1, "call %d of %s: %s has %d effects too many in %q", call, t.ID, describe(first.Mark), -n, place)
		} else if n > 0 && (place == sqlTable || !c.excused(c.deletion(t), t.ID)) {
			c.fail(1, "call %d of %s: %s committed, but lacks %d effects in %q", call, t.ID, describe(first.Mark), n, place)
		}
	}
}

func describe(m *program.Mark) string {
	return fmt.Sprintf("attempt %s of %s", m.Attempt, clock(time.UnixMicro(m.At)))
}

// roundingMicros allows for Redis's clock, which counts whole milliseconds.
const roundingMicros = 2000

func (c *checker) checkTiming(t task, mark *program.Mark) {
	switch {
	case t.started == never:
		c.fail(1, "%s was never started, but has %s", t.ID, describe(mark))
	case t.from != "" && mark.From != t.from:
		c.fail(1, "%s was sent by attempt %s, but %s is the one that committed", t.ID, mark.From, t.from)
	case mark.At+roundingMicros < t.notBefore.UnixMicro():
		c.fail(1, "%s was delayed until %s, but has %s", t.ID, clock(t.notBefore), describe(mark))
	case t.givenUpAt != 0 && mark.At > t.givenUpAt && t.queue.consumer == handler && !c.excused(c.removal(t), t.ID):
		c.fail(2, "call %d of the child %s has %s, after its parent began to undo, restarted or ended at %s", mark.Call, t.ID, describe(mark), clock(time.UnixMicro(t.givenUpAt)))
	}
}

// checkExternal allows an external consumer several deliveries, but none after a completion that was confirmed.
func (c *checker) checkExternal(t task) (ends []*program.Mark) {
	c.checkDeliveryCounts(t)
	confirmed, last := c.happened(completed, t.ID)
	for _, e := range c.find(completed, t.ID) {
		if e.answer == rejected {
			continue
		}
		ends = append(ends, e.mark)
		if t.started == never && c.certaintyOf(&e) == surely { // otherwise Redis may have lost the start too
			c.checkTiming(t, e.mark)
		}
		if confirmed == surely && e.mark != last.mark && (e.begin.After(last.end) || c.certaintyOf(&e) == surely) {
			c.fail(1, "%s was completed by %s, and then delivered to %s", t.ID, describe(last.mark), describe(e.mark))
		}
	}
	return ends
}
