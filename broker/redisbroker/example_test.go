package redisbroker_test

import (
	"context"
	"fmt"
	"log"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
)

// Open connects to a Redis that is there.
func ExampleOpen() {
	ctx := context.Background()
	b, err := redisbroker.Open(ctx, redisbroker.Options{URL: "redis://127.0.0.1:6379", Namespace: "shop"})
	if err != nil {
		log.Fatal(err) // it says what to do
	}
	defer b.Close()

	receipts, err := b.Send(ctx, "orders", broker.Outgoing{Body: []byte("four chairs")})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("accepted as number", receipts[0].SequenceNumber)
}

// OpenEmbedded needs no Redis, and keeps nothing: it is for tests, and for a first try.
func ExampleOpenEmbedded() {
	ctx := context.Background()
	b, err := redisbroker.OpenEmbedded(ctx, redisbroker.Options{Namespace: "shop"})
	if err != nil {
		log.Fatal(err)
	}
	defer b.Close()

	queues := broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("orders", false)}}
	if _, err := b.Apply(ctx, queues, false); err != nil {
		log.Fatal(err)
	}
	if _, err := b.Send(ctx, "orders", broker.Outgoing{Body: []byte("four chairs")}); err != nil {
		log.Fatal(err)
	}

	deliveries, err := b.Receive(ctx, "orders", model.ReceiveOptions{Max: 1})
	if err != nil {
		log.Fatal(err)
	}
	for _, d := range deliveries {
		fmt.Printf("received: %s\n", d.Unit.Messages[0].Body)
		// The message stays locked until it is settled. A commit consumes it.
		done := model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit}
		if _, err := b.Settle(ctx, "orders", d.Token, done); err != nil {
			log.Fatal(err)
		}
	}
	// Output: received: four chairs
}
