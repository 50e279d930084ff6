package main

import (
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
)

// scene is a group of clients whose calls depend on each other, or on the time of the first fault. The checker treats them like all others, and
// then applies the scene's own rule.
type scene struct {
	name    string
	clients []*client
	play    func(w *world, senders *redisbroker.Broker)
	check   func(c *checker) // may be nil
	help    func(w *world)   // while the run settles; may be nil
}

// sceneDraw has the queues that a kind of scene fits, and how many of them each queue gets.
type sceneDraw struct {
	feature     string
	on          func(*plan) []*entity
	least, most int
	draw        func(*plan, dice, *entity) *scene
}

// sceneDraws come before the settings, whose limits then leave room for their programs.
var sceneDraws = []sceneDraw{
	{"job-batches", func(p *plan) []*entity { return p.all(jobQueue) }, 1, 1, (*plan).drawJobBatch},
	{"carts", func(p *plan) []*entity { return p.all(workflowQueue) }, 1, 2, (*plan).drawCart},
	{"cancel-effects", func(p *plan) []*entity { return p.handled(anyJobQueue) }, 1, 1, (*plan).drawCancelEffects},
	{"rerun", func(p *plan) []*entity { return p.handled(anyJobQueue) }, 1, 2, (*plan).drawRerun},
}

// lateSceneDraws come last, so they can depend on the settings and change nothing else in a plan. Their programs must fit in the headroom.
var lateSceneDraws = []sceneDraw{
	{"endless-children", (*plan).roomyLastingWorkflows, 1, 1, (*plan).drawEndlessChildren},
	{"trees", (*plan).deployedWorkflows, 2, 3, (*plan).drawTree},
	{"busy-cancels", func(p *plan) []*entity { return p.all(workflowQueue) }, 1, 1, (*plan).drawBusyCancel},
	{"polls", func(p *plan) []*entity { return p.all(workflowQueue) }, 1, 1, (*plan).drawPolls},
	{"prices", (*plan).deployedWorkflows, 1, 1, (*plan).drawPrices},
	{"detours", (*plan).deployedWorkflows, 1, 1, (*plan).drawDetours},
	{"handler-ends", (*plan).answeringQueues, 1, 1, (*plan).drawHandlerEnds},
	{"uploads", (*plan).uploadingQueues, 2, 4, (*plan).drawUpload},
}

func (p *plan) drawScenes(kinds []sceneDraw) {
	for _, kind := range kinds {
		for _, q := range kind.on(p) {
			d := newDice(p.seed, "scenes "+kind.feature+" "+q.name)
			for n := d.between(kind.least, kind.most); p.has[kind.feature] && n > 0; n-- {
				s := kind.draw(p, d.fork(), q)
				s.name, p.scenes = kind.feature, append(p.scenes, s)
			}
		}
	}
}

// allClients includes those of scenes.
func (p *plan) allClients() []*client {
	all := slices.Clone(p.clients)
	for _, s := range p.scenes {
		all = append(all, s.clients...)
	}
	return all
}

// startScenes also starts to watch the queues from which a setting or the operator may remove work.
func (w *world) startScenes(actors *sync.WaitGroup, senders *redisbroker.Broker) {
	for _, s := range w.scenes {
		w.spawn(actors, func() { s.play(w, senders) })
	}
	for _, q := range w.all(worker) {
		if q.drops || w.operates(q, "purge", "recreate") {
			w.spawn(&w.background, func() { w.watchForEmpty(q) })
		}
	}
}

// runClients runs them at once, and returns when all have ended.
func (w *world) runClients(senders *redisbroker.Broker, clients []*client) {
	var running sync.WaitGroup
	for _, c := range clients {
		w.spawn(&running, func() { w.runClient(senders, c) })
	}
	running.Wait()
}

// watchForEmpty records when a queue has no work. What it had accepted by then cannot be the victim of a later purge or expiry.
func (w *world) watchForEmpty(q *entity) {
	for deadline := time.Now().Add(3 * millis(activeMillis)); time.Now().Before(deadline) && w.sleep(100*time.Millisecond); {
		begin := time.Now()
		if info, err := w.broker.Queue(w.ctx, q.name); err == nil && info.Counts == (broker.Counts{}) {
			w.history.add(event{verb: sawEmpty, subject: q.name, begin: begin})
		}
	}
}

// awaitEvent gives another actor some time to record an event.
func (w *world) awaitEvent(v verb, subject string, timeout time.Duration) {
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline) && w.sleep(20*time.Millisecond); {
		if len(w.find(v, subject)) > 0 {
			return
		}
	}
}

// awaitFaultEnd returns as soon as Redis has lost writes, which is before it restarts, or else when the first fault has ended.
func (w *world) awaitFaultEnd() {
	for deadline := time.Now().Add(aimTimeout + horizon); time.Now().Before(deadline) && w.sleep(10*time.Millisecond); {
		if len(w.every(lostWrites))+len(w.every(injected)) > 0 {
			return
		}
	}
}
