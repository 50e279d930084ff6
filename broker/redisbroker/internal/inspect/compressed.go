package inspect

import (
	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// compressedBodies holds the bodies of a page of messages that are not decompressed yet, by Message.Ref. A page of a few kilobytes
// can expand to gigabytes, so a body is decompressed only when its message is passed on.
type compressedBodies map[string]record.Body

func (c compressedBodies) add(m *broker.Message, body record.Body) {
	if body.IsCompressed() {
		c[m.Ref] = body
	}
}

// restoreAll gives each of msgs its original body.
func (c compressedBodies) restoreAll(msgs []broker.Message) {
	for i := range msgs {
		c[msgs[i].Ref].Restore(&msgs[i])
	}
}
