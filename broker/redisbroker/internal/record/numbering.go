package record

import (
	"strconv"

	"parley/broker"
)

// Renumbered is the reply of a script to a plan whose sequence numbers may have been reused.
const Renumbered = "RENUMBERED"

// ProvenNumber is the argument that lib/numbering.lua splits. proof may be empty.
func ProvenNumber(number int64, proof string) string {
	return strconv.FormatInt(number, 10) + " " + proof
}

// RenumberedError explains the reply Renumbered.
func RenumberedError(path string) error {
	return broker.ErrQueueInUse.With("since the messages of %s were counted, Redis has restarted or failed over, or the queue was created again; "+
		"new messages may have their numbers, so check the queue and start again", path)
}
