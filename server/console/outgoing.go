package console

import (
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/text/timestamp"
)

// outgoing reads a message from the send form or the rule tester.
func (v *visit) outgoing() (api.Outgoing, error) {
	m := api.Outgoing{MessageID: v.Param("id"), SessionID: v.Param("session"), Type: v.Param("type"), Body: []byte(unixLines(v.Param("body")))}
	m.ContentType, m.Subject, m.CorrelationID = v.Param("content_type"), v.Param("subject"), v.Param("correlation_id")
	if delay := strings.TrimSpace(v.Param("delay")); delay != "" {
		var err error
		if m.Delay, err = timestamp.ParseDuration(delay); err != nil {
			return m, broker.ErrInvalid.With("the delay %v", err)
		}
	}
	return m, parseProperties(&m, v.Param("properties"))
}
