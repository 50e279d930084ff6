package tracing

import "parley/broker"

// stepKey says which series of parley.workflow.steps an attempt adds to.
type stepKey struct{ queue, outcome string }

// spanName adds the step that a workflow ran, so that a trace reads like its timeline.
func (at *attempt) spanName() string {
	if report := at.result.Workflow; report != nil && report.Step != "" {
		return "process " + at.queue + ": " + report.Kind + " " + report.Step
	}
	return "process " + at.queue
}

// countStep counts the attempt if it ran a step of a workflow.
func (m *metrics) countStep(at *attempt) {
	report, key := at.result.Workflow, stepKey{queue: at.queue}
	switch at.settled.Consequence {
	case broker.Committed:
		key.outcome = string(broker.JobCompleted)
	case broker.RolledBack, broker.DeadLettered, broker.QueueTurned, broker.Refused:
		key.outcome = string(broker.JobFailed)
	}
	if report.Step == "" || key.outcome == "" {
		return
	}
	c, found := m.found.Load(key)
	if !found {
		c, _ = m.found.LoadOrStore(key, m.steps.of(attr.Destination.String(label(key.queue)), attr.Outcome.String(key.outcome)))
	}
	c.(*counter).Add(1)
}
