package push

import (
	"parley/host"
	"parley/internal/model"
)

// Inspect implements host.Inspected. Time is the only limit that a push plugin can set.
func (p *Pusher) Inspect() host.Inspection {
	state := p.options.Client.Inspect(&p.rules, p.redact)
	state.CallsOut, state.Limits = true, model.AttemptLimits{HTTPTime: p.rules.Limits.Time}
	return state
}
