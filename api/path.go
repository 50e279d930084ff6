package api

import "parley/broker"

// IsDeadLetterPath reports whether path names a dead-letter queue or a transfer dead-letter queue.
func IsDeadLetterPath(path string) bool { return broker.ParsePath(path).Sub != broker.SubNone }

// DeadLetterPath returns the dead-letter queue of an entity. The path of a sub-queue is returned unchanged.
func DeadLetterPath(path string) string {
	p := broker.ParsePath(path)
	if p.Sub == broker.SubNone {
		p.Sub = broker.SubDeadLetter
	}
	return p.String()
}
