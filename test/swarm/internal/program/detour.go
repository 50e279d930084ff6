package program

import (
	"time"

	"parley/sdk"
	"parley/sdk/flow"
)

// DetourStep is the name of the step that only version B makes, and that never completes.
const DetourStep = "detour"

// takeDetour strands a workflow on version B before its last call.
func (e *execution) takeDetour() {
	if isLastCall := len(e.outcomes) == len(e.program.Calls)-1; !e.program.Detour || e.Version != "B" || !isLastCall {
		return
	}
	fail := func(*flow.Context) (any, error) { return nil, sdk.RetryAfter(ErrFailed, time.Hour) }
	_, _ = flow.Step(e.Workflow, DetourStep, fail, flow.Attempts(1000)) // a limit of its own keeps it out of the DLQ
}
