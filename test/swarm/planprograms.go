package main

import (
	"slices"
	"strconv"

	"parley/test/swarm/internal/program"
)

// origin says who starts a program.
type origin struct {
	client *client // nil: another program
	depth  int
}

const maxDepth = 2

func (p *plan) drawProgram(d dice, q *entity, from origin) *program.Program {
	d = d.fork()
	p.programs++
	drawn := &program.Program{ID: "p" + strconv.Itoa(p.programs)}
	if q.is(workflowQueue) {
		drawn.Calls = p.drawCalls(d, q, from)
	} else {
		drawn.Action = p.drawAction(d, q, from)
		drawn.Action.Reply = from.client != nil && from.client.style == dialog && d.chance(70)
		drawn.Action.Reject = p.has["failures"] && d.chance(5)
		q.deadLetters = q.deadLetters || drawn.Action.Reject
	}
	q.largest = max(q.largest, len(program.Encode(drawn)))
	return drawn
}

func (p *plan) drawAction(d dice, q *entity, from origin) *program.Action {
	d = d.fork()
	a := &program.Action{Millis: pick(d, 0, 0, 0, 5, 20, 150)}
	if d.chance(p.failing) {
		a.Fail = d.between(1, 3)
	}
	if q.consumer != handler {
		return a
	}
	a.SQL = q.database && d.chance(80)
	for n := pick(d, 0, 1, 1, 2); n > 0 || !a.SQL && len(a.Sends) == 0; n-- {
		a.Sends = append(a.Sends, pick(d, p.targets...))
	}
	runsOnce := from.client == nil || from.client.style != scheduled
	percent := 0
	switch {
	case p.has["database"] && !q.database:
		percent = 35
	case p.has["chains"]:
		percent = 15
	}
	if runsOnce && from.depth < maxDepth && percent > 0 && d.chance(percent) {
		start := p.drawStart(d, q, worker, from)
		start.Repeatable = !q.database
		a.Starts = append(a.Starts, *start)
	}
	return a
}

// drawStart prefers a later queue to q itself.
func (p *plan) drawStart(d dice, q *entity, of kind, from origin) *program.Start {
	queues := p.all(of)
	to := q
	if later := queues[slices.Index(queues, q)+1:]; len(later) > 0 && d.chance(85) {
		to = pick(d, later...)
	}
	to.lacksSession, to.feedsItself = true, to.feedsItself || to == q
	return &program.Start{Queue: to.name, Program: p.drawProgram(d, to, origin{depth: from.depth + 1})}
}

// draft is a workflow that is being drawn.
type draft struct {
	*plan
	dice
	queue    *entity
	from     origin
	calls    []program.Call
	unjoined []int
}

// callDraw appends calls to a draft, in the runs that have its feature.
type callDraw struct {
	feature string
	weight  int
	draw    func(*draft)
}

func callDraws() []callDraw {
	return []callDraw{
		{"workflows", 4, (*draft).step},
		{"undo", 3, (*draft).undoAndStep},
		{"sleep", 2, (*draft).sleep},
		{"signal", 3, (*draft).signal},
		{"child", 3, (*draft).child},
		{"child", 1, (*draft).join},
		{"restart", 2, (*draft).restart},
		{"changed", 1, (*draft).changed},
		{"parallel", 3, (*draft).parallel},
	}
}

func (p *plan) drawCalls(d dice, q *entity, from origin) []program.Call {
	var draws []func(*draft)
	for _, c := range callDraws() {
		if p.has[c.feature] {
			draws = append(draws, slices.Repeat([]func(*draft){c.draw}, c.weight)...)
		}
	}
	w := &draft{plan: p, dice: d, queue: q, from: from}
	for range d.between(1, 6-2*from.depth) {
		w.dice = d.fork()
		pick(d, draws...)(w)
	}
	for len(w.unjoined) > 0 && d.chance(90) {
		w.join()
	}
	if p.has["throw"] && d.chance(25) {
		w.calls = append(w.calls, program.Call{Kind: program.Throw})
	}
	vary := newDice(uint64(p.programs), q.name)
	for i := range w.calls {
		w.calls[i].Variant = p.has["variants"] && vary.chance(60)
		if call := &w.calls[i]; call.Variant && call.Child != nil {
			p.drawType(call.Child.Program)
		}
	}
	return append(w.calls, program.Call{Kind: program.Step, Action: w.action()})
}

// drawType is for a program whose sender can give it a message type. The config file declares none, as validation needs.
func (p *plan) drawType(of *program.Program) {
	if p.has["types"] && !p.has["validate_messages"] && of.Calls != nil {
		of.Type = pick(newDice(uint64(p.programs), of.ID), program.Types...)
	}
}

// slowMillis is the scale of a slow run. A few such steps outlast the timeouts and repeats of the product's defaults.
const slowMillis = 6000

func (w *draft) action() *program.Action {
	a := w.drawAction(w.dice, w.queue, w.from)
	if w.has["slow"] && w.chance(60) {
		a.Millis = w.between(slowMillis/3, slowMillis)
	}
	return a
}

func (w *draft) step() {
	call := program.Call{Kind: program.Step, Action: w.action()}
	if w.has["failures"] && w.chance(25) {
		if call.Fatal, call.Catch = w.chance(30), w.chance(40); !call.Fatal {
			call.Attempts, call.Action.Fail = w.between(1, 3), w.between(0, 3)
		}
	}
	w.calls = append(w.calls, call)
}

// restart leaves the children that are not joined, which it cancels.
func (w *draft) restart() {
	for len(w.unjoined) > 0 && w.chance(60) {
		w.join()
	}
	w.calls, w.unjoined = append(w.calls, program.Call{Kind: program.Restart}), nil
}

// changed comes before a step, so that a rerun from the last step never passes it for the first time.
func (w *draft) changed() {
	call := program.Call{Kind: program.Changed}
	if !w.has["plugin"] { // a plugin may not read the clock outside a step
		call.Millis = pick(w.dice, 0, 200, 1000)
	}
	w.calls = append(w.calls, call)
	w.step()
}

// parallel adds branches of two steps each, as a loop over items makes them. Their names are distinct, or the same in each branch.
func (w *draft) parallel() {
	if last := len(w.calls) - 1; last >= 0 && w.calls[last].Branch != 0 {
		w.step()
	}
	names := pick(w.dice, []string{"", ""}, []string{"check", "charge"})
	from := w.from
	if names[0] != "" {
		from.depth = maxDepth // the keys of such steps may change after a loss, and with them the uids of what they start
	}
	for branch := range w.between(2, 3) {
		for _, name := range names {
			w.calls = append(w.calls, program.Call{Kind: program.Step, Branch: branch + 1, Name: name, Action: w.drawAction(w.dice, w.queue, from)})
		}
	}
}

func (w *draft) undoAndStep() {
	w.calls = append(w.calls, program.Call{Kind: program.Undo, Action: w.drawAction(w.dice, w.queue, w.from)})
	w.step()
}

func (w *draft) sleep() {
	longest := 1500
	if w.has["slow"] {
		longest = slowMillis
	}
	w.calls = append(w.calls, program.Call{Kind: program.Sleep, Millis: w.between(1, longest)})
}

func (w *draft) signal() {
	call := program.Call{Kind: program.Signal, Name: pick(w.dice, "approved", "paid")}
	if w.from.client == nil || w.chance(40) { // only a client sends signals
		call.Millis, call.Catch = w.between(1, 1500), w.chance(80)
	}
	w.calls = append(w.calls, call)
	if w.has["sleep"] && w.chance(80) { // so that the workflow is still unfinished for a while after the signal
		w.step()
		w.sleep()
	}
}

func (w *draft) child() {
	if w.from.depth >= maxDepth {
		w.step()
		return
	}
	for i := range w.calls {
		if call := &w.calls[i]; call.Kind == program.Changed && !w.queue.database {
			call.Millis = 0 // a workflow that runs again on other code after a loss may give its children other ids
		}
	}
	w.unjoined = append(w.unjoined, len(w.calls))
	w.calls = append(w.calls, program.Call{Kind: program.Child, Child: w.drawStart(w.dice, w.queue, anyJobQueue, w.from), AwaitRetry: w.chance(20)})
}

func (w *draft) join() {
	if len(w.unjoined) == 0 {
		return
	}
	w.calls = append(w.calls, program.Call{Kind: program.Join, Of: w.unjoined[0], Catch: w.chance(25)})
	w.unjoined = w.unjoined[1:]
}
