package record

import (
	"encoding/binary"
	"maps"

	"parley/broker"
)

// AppendContent appends what the sender chose of m, for a hash that the body is to follow. It leaves out trace context, which differs
// between tries.
func AppendContent(b []byte, m broker.Outgoing) []byte {
	m.Properties = maps.Clone(m.Properties)
	maps.DeleteFunc(m.Properties, func(name, _ string) bool { return broker.TraceProperty(name) })
	for _, text := range [...]string{WithJobOptions(RestOf(&m, m.MessageID), &m, ""), m.SessionID} {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	for _, n := range [...]int64{int64(m.TTL), int64(m.Delay), m.At.UnixMilli(), int64(len(m.Body))} {
		b = binary.AppendVarint(b, n)
	}
	return b
}
