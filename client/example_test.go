package client_test

import (
	"context"
	"fmt"
	"log"

	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/hidden/inclient"
)

// embedded opens an in-memory broker with the queue "orders" and two services.
func embedded(ctx context.Context) *client.Client {
	c, err := client.OpenEmbedded(ctx, client.Options{})
	if err != nil {
		log.Fatal(err)
	}
	_, err = inclient.Store(c).Apply(ctx, broker.Definitions{
		Queues: []broker.QueueSettings{broker.DefaultQueue("orders", false), broker.DefaultQueue("web", true), broker.DefaultQueue("stock", true)},
		Services: []broker.Service{
			{Name: "Web", Queue: "web"},
			{Name: "Stock", Queue: "stock", Contracts: []string{broker.ContractDefault}},
		},
	}, false)
	if err != nil {
		log.Fatal(err)
	}
	return c
}

func ExampleOpen() {
	ctx := context.Background()
	server := embedded(ctx) // stands in for Redis
	defer server.Close()

	c, err := client.Open(ctx, client.Options{URL: server.Options().URL})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	receipt, err := c.SendJSON(ctx, "orders", map[string]int{"order": 42})
	fmt.Println(receipt.SequenceNumber, err)
	// Output: 1 <nil>
}

func ExampleClient_Messages() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	c := embedded(ctx)
	defer c.Close()
	if _, err := c.SendBatch(ctx, "orders", []api.Outgoing{{Body: []byte("first")}, {}}); err != nil {
		log.Fatal(err)
	}

	for d, err := range c.Messages(ctx, "orders") {
		if err != nil {
			log.Fatal(err)
		}
		if len(d.Body) > 0 {
			fmt.Println(string(d.Body), d.Complete(ctx))
			continue
		}
		stop() // ends the loop after this message
		fmt.Println("empty", d.DeadLetter(ctx, "Empty", "the order has no body"))
	}
	for d, err := range c.Browse(context.Background(), "orders/$DeadLetterQueue") {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(d.Reason+":", d.Description)
	}
	// Output:
	// first <nil>
	// empty <nil>
	// Empty: the order has no body
}

func ExampleClient_Receive() {
	ctx := context.Background()
	c := embedded(ctx)
	defer c.Close()
	if _, err := c.SendBatch(ctx, "orders", []api.Outgoing{{Body: []byte("first")}, {Body: []byte("second")}}); err != nil {
		log.Fatal(err)
	}

	messages, err := c.Receive(ctx, api.ReceiveRequest{Path: "orders", Max: 10})
	if err != nil {
		log.Fatal(err)
	}
	for _, m := range messages {
		fmt.Println(string(m.Bytes()), c.Complete(ctx, m))
	}
	// Output:
	// first <nil>
	// second <nil>
}

func ExampleClient_BeginDialog() {
	ctx := context.Background()
	c := embedded(ctx)
	defer c.Close()

	side, err := c.BeginDialog(ctx, api.BeginDialogRequest{From: "Web", To: "Stock"})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.SendOnDialog(ctx, side.ConversationHandle, api.Outgoing{Body: []byte("reserve part 7")}); err != nil {
		log.Fatal(err)
	}
	page, err := c.Peek(ctx, api.PeekRequest{Path: "stock"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(page.Messages[0].FarServiceName, "says", *page.Messages[0].Body)
	// Output: Web says reserve part 7
}
