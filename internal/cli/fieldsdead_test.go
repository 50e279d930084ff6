package cli

import (
	"time"

	"parley/api"
)

// examplesOfDead are what is told of many dead letters.
func examplesOfDead(at time.Time) []any {
	return []any{
		api.DeadLetterGroup{Group: "3f09a1c2d4", Count: 12, Reason: "MaxDeliveryCountExceeded", Pattern: "HandlerError: no order #", MessageType: "//shop/Order", Digest: "00", First: api.Time(at), Last: api.Time(at), SequenceNumber: 7},
		api.Edited{Path: "inventory", SequenceNumber: 7, NewSequenceNumber: 12, MessageID: "id-12"},
		api.BatchReceipt{Queue: "inventory", Count: 12, Duplicates: 1, First: 8, Last: 18},
		api.ResubmitSummary{Path: "inventory", Letters: 12, Moved: 11, Refused: 1},
		api.ResubmitSummary{Path: "inventory", Letters: 12, DryRun: true},
	}
}
