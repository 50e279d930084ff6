package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"parley/test/swarm/internal/program"
)

// plan is all that a seed fixes. Timing is left to the machine.
type plan struct {
	seed      uint64
	has       map[string]bool // features
	namespace string
	entities  []*entity
	arrivals  map[string][]string // by the target of an action's send: the sinks that get a copy
	targets   []string            // the keys of arrivals
	home      *entity             // of the clients' side of dialogs; may be nil
	morgue    *entity             // gets forwarded dead letters; may be nil
	clients   []*client
	scenes    []*scene
	orders    []*stockOrder
	loans     []*loan
	operator  []operation
	faults    []fault

	names    map[string]bool // that are taken
	programs int
	failing  int // percent of the actions

	hasGrownContract bool // by the operator
}

// activeMillis is the time over which the clients, the operator and the faults begin.
const activeMillis = 3500

// kind is a set of roles of entities.
type kind int

const (
	messageQueue kind = 1 << iota
	jobQueue
	workflowQueue
	sink      // a queue or subscription that keeps what it gets, for the checker
	forwarder // a queue or subscription
	topic

	// See stockOrder and loan.
	orderQueue
	warehouseQueue
	ledgerQueue

	anyJobQueue = jobQueue | workflowQueue
	worker      = messageQueue | anyJobQueue
	consumed    = worker | orderQueue | warehouseQueue
	anyQueue    = worker | sink | forwarder
)

// consumer is what receives from a worker queue.
type consumer int

const (
	handler consumer = iota // a plugin or a native handler
	push
	lockToken
)

// entity is a queue, topic or subscription.
type entity struct {
	name     string // its path
	kind     kind
	consumer consumer
	service  string
	topic    *entity        // of a subscription
	inlet    *entity        // a queue or topic that forwards here
	settings map[string]any // by keys such as retry.initial
	plugin   map[string]any // the same, of its consumer
	version  string         // of the module that the config file names; "" is A

	packsFiles bool // its module does
	database   bool // its handler has one

	initial map[string]any // settings, before the operator changes any

	// What the programs ask of it, which limits its settings.
	largest      int // program
	feedsItself  bool
	lacksSession bool // some message does
	debounces    bool

	// What its settings and programs allow, at some time of the run.
	deadLetters bool
	evicts      bool // finished jobs
	expires     bool
	drops       bool // expired messages
}

func (e *entity) is(k kind) bool { return e.kind&k != 0 }

func drawPlan(seed uint64, forced narrowing) *plan {
	p := &plan{seed: seed, has: drawFeatures(seed, forced), arrivals: map[string][]string{}, names: map[string]bool{}}
	if !p.has["sessions"] && !p.has["dialogs"] && !p.has["jobs"] && !p.has["workflows"] {
		p.has["plain"] = true
	}
	d := newDice(seed, "entities")
	if p.has["failures"] || p.has["poison_message_handling"] {
		p.failing = pick(newDice(seed, "failing"), 10, 35)
	}
	p.namespace = pick(d, "default", p.drawName(d, "-_.é"))
	p.drawWorkers(d)
	p.drawDatabases(newDice(seed, "databases"))
	p.drawSinks(d)
	p.drawInlets(d)
	p.drawClients()
	p.drawListeners(newDice(seed, "listeners"))
	p.drawScenes(sceneDraws)
	p.drawSettings()
	p.drawOperations()
	p.addAnsweringQueue()
	p.addTurnQueues()
	p.addOrders()
	p.addLoans()
	p.addRing()
	for _, e := range p.entities {
		e.initial = maps.Clone(e.settings)
	}
	p.drawFaults(newDice(seed, "schedule of faults"))
	p.drawScenes(lateSceneDraws)
	p.drawDialogEvents()
	return p
}

var words = strings.Fields("orders mail events billing search shipping audit stock in out jobs users q x payments reports images ledger sync notify")

// Characters that a name may have, and that keys or headers use as separators.
const (
	oddInSubscription = "-_. %|&=,é"
	oddInName         = oddInSubscription + ":/"
	oddInID           = oddInName + "{}#*"
)

// drawName returns a new name.
func (p *plan) drawName(d dice, odd string) string {
	name := pick(d, words...)
	for p.names[name] || d.chance(40) {
		separator := "-"
		if p.has["odd-names"] {
			separator = string(pick(d, []rune(odd)...))
		}
		name = fmt.Sprint(pick(d, words...), separator, d.IntN(1000))
	}
	p.names[name] = true
	return name
}

func (p *plan) add(d dice, k kind) *entity { return p.addNamed(p.drawName(d, oddInName), k) }

func (p *plan) addNamed(name string, k kind) *entity {
	e := &entity{name: name, kind: k, settings: map[string]any{}, plugin: map[string]any{}, packsFiles: p.has["files"]}
	p.entities = append(p.entities, e)
	return e
}

func (p *plan) subscribe(d dice, to *entity, k kind) *entity {
	e := p.add(d, k)
	e.name, e.topic = to.name+subscriptions+p.drawName(d, oddInSubscription), to
	return e
}

const subscriptions = "/Subscriptions/"

func (p *plan) all(k kind) []*entity {
	return slices.DeleteFunc(slices.Clone(p.entities), func(e *entity) bool { return !e.is(k) })
}

func (p *plan) entity(name string) *entity {
	return p.entities[slices.IndexFunc(p.entities, func(e *entity) bool { return e.name == name })]
}

// drawWorkers adds the queues that have a consumer. Programs start others only on the same queue or on later ones.
func (p *plan) drawWorkers(d dice) {
	if p.has["workflows"] {
		if p.add(d, workflowQueue); p.has["child"] && d.chance(75) {
			p.add(d, workflowQueue)
		}
	}
	var kinds []kind
	if p.has["jobs"] {
		kinds = append(kinds, p.add(d, jobQueue).kind)
	}
	if p.has["plain"] || p.has["sessions"] || p.has["dialogs"] {
		q := p.add(d, messageQueue)
		if kinds = append(kinds, q.kind); p.has["dialogs"] {
			p.home = p.add(d, sink)
			q.service, p.home.service = "//"+p.drawName(d, oddInName), "//"+p.drawName(d, oddInName)
		}
	}
	if len(kinds) == 0 {
		kinds = append(kinds, jobQueue)
	}
	if p.has["push"] {
		p.add(d, pick(d, kinds...)).consumer = push
	}
	if p.has["lock-token"] {
		if p.has["batch-settle"] { // which can mix up the results of jobs
			kinds = append(kinds, jobQueue, jobQueue)
		}
		p.add(d, pick(d, kinds...)).consumer = lockToken
	}
}

// handled returns the queues of that kind whose consumer is a handler.
func (p *plan) handled(k kind) []*entity {
	return slices.DeleteFunc(p.all(k), func(e *entity) bool { return e.consumer != handler })
}

func (p *plan) runsTasks(q *entity) bool { return p.has["tasks"] && q.is(workflowQueue) }

// drawDatabases chooses the handlers that have the database. If only some do, the first queue lacks it and the last has it, so that one feeds the other.
func (p *plan) drawDatabases(d dice) {
	if !p.has["database"] {
		return
	}
	queues := p.handled(worker)
	isAlone := p.has["some-databases"] && len(queues) == 1
	if isAlone || p.runsTasks(queues[len(queues)-1]) {
		queues = append(queues, p.add(d, jobQueue))
	}
	for i, q := range queues {
		isChosen := i == len(queues)-1 || i > 0 && d.chance(50)
		q.database = !p.runsTasks(q) && (isChosen || !p.has["some-databases"])
	}
}

func (p *plan) drawSinks(d dice) {
	for range d.between(1, 3) {
		q := p.add(d, sink)
		p.arrivals[q.name] = []string{q.name}
	}
	if p.has["forwarding"] {
		q, to := p.add(d, forwarder), p.add(d, sink)
		q.settings["forward_to"], p.arrivals[q.name] = to.name, []string{to.name}
	}
	if p.has["topics"] {
		t := p.add(d, topic)
		if d.chance(25) {
			rest := p.subscribe(d, t, sink)
			_, t.settings["unrouted"], _ = strings.Cut(rest.name, subscriptions)
			rest.settings["rules"], p.arrivals[t.name] = []any{}, []string{rest.name}
		} else {
			p.arrivals[t.name] = []string{p.subscribe(d, t, sink).name, p.subscribe(d, t, sink).name}
		}
	}
	p.targets = slices.Sorted(maps.Keys(p.arrivals))
}

// drawInlets gives some worker queues a second way in.
func (p *plan) drawInlets(d dice) {
	var t *entity
	for _, q := range p.all(worker) {
		switch {
		case p.has["topics"] && d.chance(60):
			if t == nil {
				t = p.add(d, topic)
			}
			s := p.subscribe(d, t, forwarder)
			q.inlet, s.settings["forward_to"], s.settings["rules"] = t, q.name, []any{p.drawRule(d, q.name)}
		case p.has["forwarding"] && d.chance(60):
			q.inlet = p.add(d, forwarder)
			q.inlet.settings["forward_to"] = q.name
		}
	}
}

// drawRule returns a subscription's rule for the messages with that route.
func (p *plan) drawRule(d dice, route string) map[string]any {
	rule := pick(d,
		map[string]any{"correlation": map[string]any{program.Route: route}},
		map[string]any{"sql": fmt.Sprintf("%s = '%s'", program.Route, route)},
		map[string]any{"sql": program.Route + " = @to", "parameters": map[string]any{"to": route}},
	)
	if sql, isSQL := rule["sql"].(string); isSQL && d.chance(50) && !p.has[shortStop] {
		rule["sql"] = sql + " AND body.ID LIKE '_%' AND NOT EXISTS(body.id)"
	}
	if rule["name"] = "route"; d.chance(30) {
		rule["action"] = "SET routed = 1"
	}
	return rule
}

// featureList leaves out the settings.
func (p *plan) featureList() string {
	var names []string
	for _, f := range slices.Concat(features, setupFeatures) {
		if p.has[f.name] {
			names = append(names, f.name)
		}
	}
	return strings.Join(names, " ")
}

func (p *plan) print(out io.Writer) {
	_, _ = fmt.Fprintf(out, "seed %d: %s\n%s", p.seed, p.featureList(), p.config(exampleSite))
	for _, c := range p.clients {
		_, _ = fmt.Fprintln(out, c)
	}
	for _, s := range p.scenes {
		for _, c := range s.clients {
			_, _ = fmt.Fprintln(out, "scene", s.name+",", c)
		}
	}
	for _, o := range p.orders {
		_, _ = fmt.Fprintf(out, "%s of the job %q: %+v, forced %t\n", o.ID, o.job, *o.Order, o.isForced)
	}
	for _, l := range p.loans {
		_, _ = fmt.Fprintf(out, "%s at %d ms: %+v, late %t\n", l.ID, l.pause, *l.Loan, l.isLate)
	}
	for _, q := range p.all(consumed) {
		_, _ = fmt.Fprintf(out, "queue %q: database %t, batches %t\n", q.name, q.database, q.joinsPlain())
	}
	for _, o := range p.operator {
		_, _ = fmt.Fprintln(out, o)
	}
	for _, f := range p.faults {
		_, _ = fmt.Fprintf(out, "fault %+v\n", f)
	}
}
