package broker

import "context"

// CircuitChange says that a plugin's circuit breaker for one destination opened or closed on a host.
type CircuitChange struct {
	Plugin      string
	Destination string // scheme, host and port
	Open        bool
	Reason      string // the last failure; "" when it closed
	Queue       string // the queue that the plugin reads
}

// CircuitReporter records circuit breaker changes as events.
type CircuitReporter interface {
	// ReportCircuit writes the event circuit_opened or circuit_closed.
	ReportCircuit(ctx context.Context, c CircuitChange) error
}
