package api

import "parley/broker"

// IsStuck reports whether this side is parked behind a dead letter, or on a queue that is OFF. Ending the other side would not free it.
func (s DialogSide) IsStuck() bool {
	return s.NextSend != nil && (len(s.ParkedBy) > 0 || s.QueueStatus == string(broker.QueueOff))
}
