package parley

import (
	"context"

	"parley/internal/runner/native"
	"parley/sdk/flow"
)

// Workflow returns a Handler that runs function as a durable workflow; see package [flow]. Its queue needs the setting jobs: {}.
//
// A native workflow is not pinned to a version, so new code must replay the journals of running jobs: see [flow.Workflow.Changed].
func Workflow[I, O any](function func(*flow.Workflow, I) (O, error)) Handler {
	return native.Workflow(function)
}

// ByType is a Handler that chooses among workflows and other handlers by the message's type.
//
//	srv.Handle("shop", parley.ByType{"checkout": parley.Workflow(checkout), "receipt": parley.HandlerFunc(receipt)})
type ByType = native.ByType

// MessageOf returns the transaction of a workflow's step, given its *flow.Context: its sends, SQL and progress commit with the step's result.
func MessageOf(step context.Context) *Message { return native.MessageOf(step) }
