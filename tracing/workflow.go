package tracing

import (
	"regexp"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// stepKey says which series of parley.workflow.steps an attempt adds to.
type stepKey struct{ queue, outcome string }

// spanName adds the step that a workflow ran, so that a trace reads like its timeline.
func (at *attempt) spanName() string {
	if report := at.result.Workflow; report != nil && report.Step != "" {
		return "process " + at.queue + ": " + at.commandName(report.Kind, report.Step)
	}
	return "process " + at.queue
}

var uuidOrNumber = regexp.MustCompile(`[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|\b\d+\b`)

// commandName names a step or a wait within a span's name. Backends index those, so their number is bounded.
func (at *attempt) commandName(kind, name string) string {
	return strings.TrimSpace(kind + " " + at.t.stepNames.label(at.queue, uuidOrNumber.ReplaceAllString(name, "*")))
}

// countStep counts the attempt if it ran a step of a workflow.
func (m *metrics) countStep(at *attempt) {
	report, key := at.result.Workflow, stepKey{queue: at.queue}
	switch at.settled.Consequence {
	case model.Committed:
		key.outcome = string(broker.JobCompleted)
	case model.RolledBack, model.DeadLettered, model.QueueTurned, model.Refused:
		key.outcome = string(broker.JobFailed)
	}
	if report.Step != "" && key.outcome != "" {
		m.addStep(key)
	}
}

func (m *metrics) addStep(key stepKey) {
	key.queue = m.groups.queue(key.queue)
	c, found := m.found.Load(key)
	if !found {
		c, _ = m.found.LoadOrStore(key, m.steps.of(attr.Destination.String(label(key.queue)), attr.Outcome.String(key.outcome)))
	}
	c.(*counter).Add(1)
}
