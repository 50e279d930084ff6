package hosts

import (
	"context"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// ReportCircuit writes the event circuit_opened or circuit_closed.
func (hs *Hosts) ReportCircuit(ctx context.Context, c model.CircuitChange) error {
	event := []any{"type", "circuit_closed", "queue", record.Escape(c.Queue)}
	if c.Open {
		event = []any{"type", "circuit_opened", "queue", record.Escape(c.Queue), "reason", record.EscapeReason(c.Reason)}
	}
	event = append(event, "plugin", record.Escape(c.Plugin), "destination", record.Escape(c.Destination),
		"client", record.Escape(hs.conn.ClientName()))
	return hs.conn.Fault("record the circuit breaker change of plugin "+c.Plugin, hs.conn.NamespaceEvent(ctx, event...))
}
