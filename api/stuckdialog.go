package api

import "parley/broker"

// IsStuck reports whether a side of the conversation is parked behind a dead letter, or on a queue that is OFF.
func (j Dialog) IsStuck() bool {
	isStuck := func(s *DialogSide) bool {
		return s != nil && s.NextSend != nil && (len(s.ParkedBy) > 0 || s.QueueStatus == string(broker.QueueOff))
	}
	return isStuck(&j.DialogSide) || isStuck(j.FarSide)
}
