package admin_test

import (
	"context"
	"fmt"
	"log"

	"parley/admin"
	"parley/api"
	"parley/client"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// withDeadLetters opens an in-memory broker whose queue "orders" has a dead letter for each reason.
func withDeadLetters(ctx context.Context, reasons ...string) *admin.Admin {
	c, err := client.OpenEmbedded(ctx, client.Options{})
	check(err)
	a := admin.New(c)
	check(a.CreateQueue(ctx, "orders"))
	for _, reason := range reasons {
		receipt, err := c.Send(ctx, "orders", api.Outgoing{Properties: map[string]string{"cause": reason}})
		check(err)
		_, err = a.DeadLetterMessage(ctx, api.DeadLetterMessageRequest{Path: "orders", SequenceNumber: receipt.SequenceNumber, Reason: reason})
		check(err)
	}
	return a
}

// Resubmit the most frequent kind of dead letter.
func ExampleAdmin_RunResubmit() {
	ctx := context.Background()
	a := withDeadLetters(ctx, "NoPrice", "Timeout", "NoPrice")
	defer a.Client().Close()

	found, err := a.DeadLetterGroups(ctx, api.DeadLetterGroupsRequest{Path: "orders"})
	check(err)
	job, err := a.PlanResubmit(ctx, "orders", api.DeadLetterFilter{Group: found.Groups[0].Group})
	check(err)
	summary, err := a.RunResubmit(ctx, &job, api.ResubmitOptions{})
	fmt.Println(found.Groups[0].Reason, summary.Moved, err)
	// Output: NoPrice 2 <nil>
}

// A plan covers only what was there when it was made.
func ExampleAdmin_PlanPurge() {
	ctx := context.Background()
	a := withDeadLetters(ctx)
	defer a.Client().Close()
	_, err := a.Client().SendJSON(ctx, "orders", "old")
	check(err)

	plan, err := a.PlanPurge(ctx, api.PurgeRequest{Path: "orders"})
	check(err)
	_, err = a.Client().SendJSON(ctx, "orders", "new")
	check(err)
	result, err := a.Purge(ctx, plan)
	check(err)
	q, err := a.Queue(ctx, "orders")
	check(err)
	fmt.Println(result.Purged, "purged,", q.Counts.Ready, "left")
	// Output: 1 purged, 1 left
}
