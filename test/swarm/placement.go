package main

import (
	"slices"
	"strings"

	"parley/internal/testkit/redistest"
	"parley/test/swarm/internal/program"
)

// A Cluster's node that goes back loses the messages that other nodes had sent it, and sends its own again. The manual allows both. So that
// the checker need excuse neither, node-rewind puts all queues on that node, except perhaps one that sends it nothing and whose inbox
// drops the repeats.

var keyEscapes = strings.NewReplacer(" ", "%20", "%", "%25", "|", "%7C", "&", "%26", "=", "%3D", ",", "%2C")

// hashTag is that of the keys of a queue or topic, by docs/internals/redis.md.
func (p *plan) hashTag(e *entity) string {
	return "{" + p.namespace + "/" + keyEscapes.Replace(e.name) + "}"
}

// onFirstNode returns the queues and topics of the node that goes back. A subscription is with its topic.
func (p *plan) onFirstNode() []*entity {
	apart := p.queueApart()
	return slices.DeleteFunc(slices.Clone(p.entities), func(e *entity) bool { return e.topic != nil || e == apart })
}

func (w *world) startCluster(options []redistest.Option) *redistest.Cluster {
	if !w.has["node-rewind"] {
		return redistest.StartCluster(w.t, options...)
	}
	var tags []string
	for _, e := range w.onFirstNode() {
		tags = append(tags, w.hashTag(e))
	}
	if w.has["namespace-node"] {
		tags = append(tags, "{"+w.namespace+"}")
	}
	return redistest.StartResharding(w.t, tags, options...).Cluster
}

func (w *world) checkPlacement() {
	if !w.has["node-rewind"] {
		return
	}
	c := w.nodes[0].Client(w.t)
	for _, e := range w.onFirstNode() {
		w.insist("find "+e.name+" on the first node", func() error { return c.HGet(w.ctx, w.hashTag(e)+":meta", "qn").Err() })
	}
}

// queueApart returns the queue that keeps its writes when the others go back, or nil.
func (p *plan) queueApart() *entity {
	if !p.has["queue-apart"] {
		return nil
	}
	for _, q := range p.all(jobQueue | messageQueue) {
		sendsByItself := q.service != "" || q.settings["forward_dead_letters_to"] != nil
		if q.database && !sendsByItself && !p.answersOtherJobs(q) {
			return q
		}
	}
	return nil
}

// answersOtherJobs reports whether a program of q is a child, or signals or cancels a job.
func (p *plan) answersOtherJobs(q *entity) (answers bool) {
	p.eachProgram(func(queue string, drawn *program.Program, isChild bool) {
		if queue == q.name && (isChild || drawn.Action.Request != nil) {
			answers = true
		}
	})
	return answers
}

// isolate leaves the programs of q only the effects that stay on its node or in the database.
func (p *plan) isolate(q *entity) {
	p.eachProgram(func(queue string, drawn *program.Program, _ bool) {
		if a := drawn.Action; queue == q.name {
			a.SQL, a.Sends = true, nil
			a.Starts = slices.DeleteFunc(a.Starts, func(s program.Start) bool { return s.Queue != q.name })
		}
	})
}

// eachProgram visits the clients' programs, and then all that each of them starts.
func (p *plan) eachProgram(visit func(queue string, drawn *program.Program, isChild bool)) {
	for _, c := range p.allClients() {
		for _, m := range c.messages {
			walkProgram(c.queue.name, m.Program, false, visit)
		}
	}
}

// walkProgram visits a program and its descendants.
func walkProgram(queue string, drawn *program.Program, isChild bool, visit func(queue string, drawn *program.Program, isChild bool)) {
	visit(queue, drawn, isChild)
	for _, call := range append(slices.Clone(drawn.Calls), program.Call{Action: drawn.Action}) {
		if call.Child != nil {
			walkProgram(call.Child.Queue, call.Child.Program, true, visit)
		}
		if call.Action != nil {
			for _, start := range call.Action.Starts {
				walkProgram(start.Queue, start.Program, false, visit)
			}
		}
	}
}
