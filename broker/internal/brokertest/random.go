package brokertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"parley/broker"
	"parley/internal/model"
)

// randomSteps is how many steps the randomised test makes in all.
const randomSteps = 10_000

// Hunt runs random steps on brokers from open against the model, until it has made steps in total. A full run continues, up to three times as long, until every
// situation in mustHappen has occurred. After each step it checks the invariants and compares the stored state with the model. At the end of each run it stops
// injecting faults and expects every message to end consumed or dead-lettered, with nothing left over.
//
// A difference fails t with the shortest run that shows it.
func Hunt(t testing.TB, open New, steps int) {
	t.Helper()
	defer hunting(t)()
	made, seen := 0, map[string]int{}
	enough := func() bool {
		return made >= steps && (steps < randomSteps || made >= 3*steps || len(missing(seen)) == 0)
	}
	for !enough() {
		before := made
		rapid.Check(t, func(r *rapid.T) {
			if enough() {
				return
			}
			d := newDriver(runScope{t, r}, r, open, rapid.Bool().Draw(r, "fairness"))
			defer d.stop()
			d.prefer("")
			if d.chance("begins with a crash", 25) {
				d.hosts.crashWithPrefetch()
			}
			r.Repeat(map[string]func(*rapid.T){"": func(*rapid.T) { d.compare() }, "step": d.step})
			d.rest.finish()
			made += d.steps
			for what, n := range d.m.seen {
				seen[what] += n
			}
		})
		if made == before {
			t.Fatalf("no steps were made")
		}
	}
	t.Logf("%d steps: %v", made, seen)
	if never := missing(seen); steps >= randomSteps && len(never) > 0 {
		t.Errorf("in %d steps it never happened: %s", made, strings.Join(never, ", "))
	}
}

// runScope releases what a run opens when that run ends. Hundreds of runs would otherwise keep their clients and keys until the test does.
type runScope struct {
	testing.TB
	run *rapid.T
}

// Cleanup implements testing.TB.
func (s runScope) Cleanup(release func()) { s.run.Cleanup(release) }

// missing returns the entries of mustHappen that were not seen.
func missing(seen map[string]int) []string {
	return slices.DeleteFunc(slices.Clone(mustHappen), func(what string) bool { return seen[what] > 0 })
}

// mustHappen lists the situations that a full run of the randomised test must cover.
var mustHappen = []string{
	"unit of several messages", "rollback", "rollback of an uncertain unit", "pause", "poison turns a queue off",
	"dead letter at the limit", "death in a unit", "uncertain death", "uncertain deaths become certain", "commit refused: locked",
	"commit refused: illegal", "end", "timer fired", "sent by transmission", "transmission arrived", "call of an expired reader",
	"late call", "settlement over a broken line", "effect 1", "effect 3", "effect 4", "effect 5", "effect 6", "effect 7",
	"dead letter parks", "resubmit", "resubmit in the old place", "failure of a unit of several", "alone after a unit of several failed",
	"single dead letter", "single dead letter of several", "dead letter ends its conversation",
	"begin in the group of another service", "move to the group of another service", "move from or to a group that is held", "effect 2", "effect 8",
	"effect 9", "delay", "scheduled message arrived", "retained", "send from a queue that is off and retains", "rollback counted for the whole queue",
	"groups of different priority wait", "expired", "expired and dead-lettered", "default time to live changed", "housekeeping by hints alone", "lifetime ended",
	"received under a token", "token settled", "published", "published to both", "duplicate", "deferred", "received by its number", "deferred again", "received by its number too late",
	"transfer dead letter", "transfer dead letter sent again", "cancelled", "cancelled nothing", "forwarded", "forwarded in vain",
	"dead letter repaired",
}

// runLimit ends a run that hangs. It is generous: a long run takes seconds, but minutes on a loaded machine, and a call that is cut off
// would look like an unresponsive server.
const runLimit = 10 * time.Minute

// spareSvc is a second service of the queue home.
const spareSvc = "//t/Spare"

// defaultTTLs are the default TTLs that queues draw from; most are unlimited.
var defaultTTLs = []time.Duration{0, 0, 0, 3 * time.Second, 20 * time.Second}

// driver plays one random run.
type driver struct {
	t    *rapid.T
	h    Harness
	m    *brokerModel
	ctx  context.Context
	stop func()

	clients   clients
	hosts     hosts
	receivers receivers
	single    single
	repeats   repeats
	news      news
	deferral  deferral
	handlers  handlers
	clock     clock
	rest      rest

	steps int
	names int           // messages named so far
	late  []func() bool // intercepted calls that are not delivered yet
	hints bool          // maintenance handles only work that was notified as due
	pure  bool          // the queue plain has no sessions, so a broker may use its fast path
	likes likes
	story []string        // log of the steps, for the failure message
	dirty map[string]bool // queues that the last steps may have changed
	kept  bool            // maintenance was done just now: nothing is overdue
}

// newDriver opens a broker with settings drawn at random. The caller decides on fair queues, since one more draw here would change the runs
// of the seeds that find planted faults.
func newDriver(t testing.TB, r *rapid.T, open New, fair bool) *driver {
	ctx, cancel := context.WithTimeout(t.Context(), runLimit)
	plain, work, home := broker.DefaultQueue(plainQueue, false), broker.DefaultQueue(workQueue, true), broker.DefaultQueue(homeQueue, true)
	sink := broker.DefaultQueue(sinkQueue, false)
	for _, q := range []*broker.QueueSettings{&plain, &work, &home, &sink} {
		q.Retry = broker.Retry{Multiplier: 1}
		q.Retry.Initial = rapid.SampledFrom([]time.Duration{0, 0, 2 * time.Second}).Draw(r, "retry of "+q.Name)
		q.Retry.Max = q.Retry.Initial
		q.Poison.Rollbacks = rapid.SampledFrom([]int{1, 2, 3, 5}).Draw(r, "poison limit of "+q.Name)
		q.Poison.Scope = rapid.SampledFrom([]string{"message", "message", "queue"}).Draw(r, "poison scope of "+q.Name)
		q.Retention = (q == &work || q == &home) && rapid.Bool().Draw(r, "retention of "+q.Name)
		q.DefaultTTL = rapid.SampledFrom(defaultTTLs).Draw(r, "time to live in "+q.Name)
		q.DeadLetterTTL = rapid.Bool().Draw(r, "dead letters of expired messages of "+q.Name)
		q.OnDeadLetter = rapid.SampledFrom([]string{"continue", "park", "end"}).Draw(r, "on dead letter of "+q.Name)
		q.MaxDelivery = rapid.SampledFrom([]int{1, 2, 3, 10}).Draw(r, "delivery limit of "+q.Name)
	}
	for _, q := range []*broker.QueueSettings{&home, &sink} { // the other two queues detect no duplicates, so they keep their fast paths
		q.DetectDuplicates, q.DuplicateWindow = true, model.LongestDuplicateWindow // longer than a run
	}
	if fair { // only work and home: sink may be set to forward to plain, and a fair queue cannot forward
		work.Fairness.Key, home.Fairness.Key = tenantKey, tenantKey
	}
	defs := broker.Definitions{
		Priorities: levels,
		Queues:     []broker.QueueSettings{plain, work, home, sink},
		Services: []broker.Service{
			{Name: workSvc, Queue: workQueue, Contracts: []string{broker.ContractDefault}},
			{Name: homeSvc, Queue: homeQueue, Contracts: []string{broker.ContractDefault}},
			{Name: spareSvc, Queue: homeQueue, Contracts: []string{broker.ContractDefault}},
		},
	}
	subs := newsSubscriptions()
	d := &driver{t: r, h: open(t), m: newModel(append(defs.Queues, subs...)...), ctx: ctx, stop: cancel}
	defs.Queues = append(append(defs.Queues, broker.DefaultTopic(newsTopic)), subs...)
	d.clients, d.hosts, d.receivers, d.handlers, d.clock, d.rest = clients{d}, hosts{d}, receivers{d}, handlers{d}, clock{d}, rest{d}
	d.single, d.repeats, d.deferral = single{d}, repeats{d}, deferral{d}
	d.news = news{d}
	if _, err := d.h.Broker.Apply(ctx, defs, false); err != nil {
		r.Fatalf("apply: %v", err)
	}
	d.dirty = map[string]bool{}
	d.hints = rapid.Bool().Draw(r, "housekeeping by hints")
	d.pure = rapid.Bool().Draw(r, "no sessions in plain")
	d.touch(allQueues...)
	d.compare()
	return d
}

// number draws a uniform number below n. rapid's own ranges prefer small numbers, which would make the end of a list
// rare.
func (d *driver) number(label string, n int) int {
	v := 0
	for _, bit := range rapid.SliceOfN(rapid.Bool(), 10, 10).Draw(d.t, label) {
		v *= 2
		if bit {
			v++
		}
	}
	return v % n
}

// note adds a line to the step log.
func (d *driver) note(format string, args ...any) {
	d.story = append(d.story, fmt.Sprintf(format, args...))
}

// fail fails the run and prints its step log.
func (d *driver) fail(format string, args ...any) {
	d.t.Helper()
	d.t.Fatalf("%s\nafter:\n  %s", fmt.Sprintf(format, args...), strings.Join(d.story, "\n  "))
}

// usualQueues are those that every test has, and allQueues those of the randomised test.
var (
	usualQueues = []string{plainQueue, workQueue, homeQueue, sinkQueue}
	allQueues   = append(slices.Clone(usualQueues), path("all"), path("red"))
)

// touch notes that a step may have changed those queues.
func (d *driver) touch(queues ...string) {
	for _, q := range queues {
		d.dirty[q] = true
		if q == sinkQueue || q == plainQueue { // one may forward to the other
			d.dirty[sinkQueue], d.dirty[plainQueue] = true, true
		}
	}
}

// compare compares every queue that may have changed with the model.
func (d *driver) compare() {
	for _, name := range allQueues {
		if !d.dirty[name] {
			continue
		}
		snap, err := d.h.Broker.Snapshot(d.ctx, name)
		if err != nil {
			d.fail("snapshot of %s: %v", name, err)
		}
		d.m.now = snap.Now
		if err := d.m.observe(snap); err != nil {
			d.fail("%s: %v", name, err)
		}
		if err := d.m.queues[name].overdue(); d.kept && err != nil {
			d.fail("%s: %v", name, err)
		}
	}
	d.dirty, d.kept = map[string]bool{}, false
}

// pick draws one of all, which are not empty.
func pick[V any](d interface{ number(label string, n int) int }, label string, all []V) V {
	return all[d.number(label, len(all))]
}

// chance is true n times in a hundred.
func (d *driver) chance(label string, n int) bool { return d.number(label, 100) < n }

// session draws the session of a message to queue.
func (d *driver) session(queue string, all ...string) string {
	if d.pure && queue == plainQueue {
		return ""
	}
	return pick(d, "session", append([]string{""}, all...))
}

// name names the next message.
func (d *driver) name() string {
	d.names++
	return fmt.Sprint("m", d.names)
}

// readers is every registered reader for which ok is true.
func (d *driver) readers(ok func(*modelReader) bool) []*modelReader {
	var all []*modelReader
	for _, name := range allQueues {
		for _, r := range d.m.queues[name].readers {
			if ok(r) {
				all = append(all, r)
			}
		}
	}
	return all
}

func (d *driver) awake() []*modelReader {
	return d.readers(func(r *modelReader) bool { return !r.asleep })
}

func (d *driver) stalled() []*modelReader {
	return d.readers(func(r *modelReader) bool { return r.asleep && !r.closed })
}

// sides is every side for which ok is true.
func (d *driver) sides(ok func(*modelSide) bool) []*modelSide {
	var all []*modelSide
	for _, s := range d.m.sides {
		if s.handle != "" && ok(s) {
			all = append(all, s)
		}
	}
	return all
}

// queue draws a queue, which the step changes.
func (d *driver) queue(label string) *modelQueue {
	name := pick(d, label, []string{workQueue, workQueue, plainQueue, homeQueue})
	d.touch(name)
	return d.m.queues[name]
}

// delay draws how long a message has to wait before it arrives: mostly not at all.
func (d *driver) delay() time.Duration {
	return pick(d, "delay", []time.Duration{0, 0, 0, 0, 0, 0, time.Second, 3 * time.Second})
}

// ttl draws the time to live of a message: mostly for ever.
func (d *driver) ttl() time.Duration {
	return pick(d, "time to live", []time.Duration{0, 0, 0, 0, 0, 0, 2 * time.Second, 5 * time.Second})
}

// expired reports whether the lease of r has ended.
func (d *driver) expired(r *modelReader) bool { return r.leaseEnd.Before(d.m.now) }

// stored tells where the messages of a queue are, for a failure message.
func (d *driver) stored(queue string) string {
	snap, err := d.h.Broker.Snapshot(d.ctx, queue)
	if err != nil {
		return err.Error()
	}
	var rows []string
	for _, m := range snap.Messages {
		rows = append(rows, rowName(m)+" "+m.LockName)
	}
	return fmt.Sprintf("%s; locks %v; ready %v; retry %v", strings.Join(rows, ", "), snap.Locks, snap.Ready, snap.Retry)
}

// lifetime draws how long a dialog lives: mostly longer than any run.
func (d *driver) lifetime() time.Duration {
	return pick(d, "lifetime", []time.Duration{0, 0, 0, 0, 3 * time.Second, 10 * time.Second, 40 * time.Second})
}
