package native

import (
	"parley/broker"
	"parley/host"
)

// Inspect implements host.Inspected.
func (r *Runner) Inspect() host.Inspection {
	return host.Inspection{Limits: broker.AttemptLimits{Time: r.opts.Timeout}}
}
