package push

import (
	"parley/broker"
	"parley/host"
)

// Inspect implements host.Inspected. Time is the only limit that a push plugin can set.
func (p *Pusher) Inspect() host.Inspection {
	state := p.options.Client.Inspect(&p.rules, p.redact)
	state.Limits = broker.AttemptLimits{HTTPTime: p.rules.Limits.Time}
	return state
}
