package native

import (
	"parley/host"
	"parley/internal/model"
)

// Inspect implements host.Inspected.
func (r *Runner) Inspect() host.Inspection {
	return host.Inspection{Limits: model.AttemptLimits{Time: r.opts.Timeout}}
}
