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
		api.DeadLetterMatch{Path: "inventory/$DeadLetterQueue", SequenceNumber: 7, MessageID: "id-7", MessageType: "//shop/Order", Reason: "NoPrice", Error: "no price", At: api.Time(at)},
		api.BulkAction{
			ID: "q3jx7w2mfa5k", Action: "resubmit", Status: api.BulkRunning, Queue: "inventory", Rate: "50/s", Client: "anna@web1", Began: api.Time(at), Updated: api.Time(at),
			Total: 12, Done: 1, Gone: 2, Rejected: 1, Errors: []string{"inventory, message 8: its conversation has ended"}, Job: "ka5x3m2q",
			Sample: []api.BulkResubmitted{{Queue: "inventory", MessageID: "id-7", SequenceNumber: 13, DeadLetter: 7}},
		},
	}
}
