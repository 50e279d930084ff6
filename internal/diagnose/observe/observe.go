// Package observe is how a client reports to tracing, without importing it.
package observe

import (
	"context"

	"parley/internal/hidden"
	"parley/internal/model"
	"parley/internal/workflow"
)

// Client adds spans and trace context to sends, and makes a span and metrics of each delivery.
type Client interface {
	// Sender wraps sends to queues and topics.
	Sender(next model.Sender) model.Sender
	// Dialogs wraps sends on conversations.
	Dialogs(next model.Dialogs) model.Dialogs
	// Received begins the attempt at d. It returns ctx with the attempt's span, and that span's traceparent or "".
	Received(ctx context.Context, path string, d model.Delivery) (context.Context, string)
	// Settling precedes settlements, and returns the function that takes their results. locked looks up the tokens
	// that another process received.
	Settling(path, client string, all []model.TokenSettlement, locked func(tokens []string) []model.Delivery) func([]model.SettleResult)
	// Advancing precedes a write to the journal of a worker's workflow, and returns the function to call once it is stored.
	Advancing(path string, d model.Delivery, round *workflow.Round) (stored func())
	// Died ends an attempt whose lock expired.
	Died(*model.DeadAttempt)
}

// Telemetry is a Client as users hold it: a *tracing.Telemetry.
type Telemetry = hidden.Owner[Client]

// By returns c as a Telemetry.
func By(c Client) Telemetry {
	field := new(hidden.Field[Client])
	*hidden.Of(field) = c
	return field
}
