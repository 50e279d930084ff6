package main

import (
	"slices"

	"parley/test/swarm/internal/program"
)

// deployedWorkflows returns the queues that get another version during the run, and on which a child can always start.
func (p *plan) deployedWorkflows() []*entity {
	return slices.DeleteFunc(p.roomyLastingWorkflows(), func(q *entity) bool { return !p.operates(q, "deploy") })
}

// drawTree has a workflow that begins before the deploy, and starts a child in its own plugin around that time or after it.
func (p *plan) drawTree(d dice, q *entity) *scene {
	deploy := p.operator[slices.IndexFunc(p.operator, func(o operation) bool { return o.name == "deploy" })]
	parent, child := p.drawOneActionJob(d, q, nil), p.drawSteps(d, q, 2)
	if p.has["restart"] {
		child.Calls = slices.Insert(child.Calls, 1, program.Call{Kind: program.Restart})
	}
	workflow := parent.messages[0].Program
	parent.at, workflow.Calls = 0, slices.Insert(workflow.Calls, 0,
		program.Call{Kind: program.Sleep, Millis: deploy.at + d.IntN(2000)},
		program.Call{Kind: program.Child, Child: &program.Start{Queue: q.name, Program: child}},
		program.Call{Kind: program.Join, Of: 1})
	return sceneOf(parent)
}

// checkChildVersion checks that the child of a call ran the version of its parent, unless something may have moved one of them.
func (w *trace) checkChildVersion(index int, child *childTrace) {
	mayMoveAlone := w.has["roll-back"] || w.has["job-upgrade"] && w.Portable || w.queue.deadLetters || w.lostBetween(w.task.since, w.ended)
	if w.Calls[index].Child.Queue != w.queue.name || mayMoveAlone {
		return
	}
	for _, mark := range w.marksOf(program.Step) {
		isOtherRound := w.restartsBetween(min(mark.Call, index), max(mark.Call, index))
		for _, end := range child.ends {
			if !isOtherRound && end.Version != mark.Version {
				w.fail(2, "%s ran on version %q, and its child %s on %q", w.ID, mark.Version, end.Program, end.Version)
			}
		}
	}
}
