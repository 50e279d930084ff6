package host_test

import (
	"context"
	"fmt"
	"log"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/internal/model"
)

// greeter is a Runner in Go. guest.Load makes one of a WebAssembly module.
type greeter struct{ greeted chan<- string }

func (g greeter) Run(_ context.Context, attempt *host.Invocation) host.Result {
	g.greeted <- fmt.Sprintf("Hello, %s!", attempt.Unit.Messages[0].Body)
	return host.Result{Settlement: model.Settlement{Unit: attempt.Unit, Verdict: model.VerdictCommit}}
}

func (g greeter) Digest() string { return "" }

func (g greeter) Close(context.Context) error { return nil }

// A host gives each message of a queue to the plugin of the queue.
func ExampleNew() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	b, err := redisbroker.OpenEmbedded(ctx, redisbroker.Options{Namespace: "example"})
	if err != nil {
		log.Fatal(err)
	}
	defer b.Close()
	queues := broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("guests", false)}}
	if _, err := b.Apply(ctx, queues, false); err != nil {
		log.Fatal(err)
	}

	greeted := make(chan string)
	h, err := host.New(host.Config{
		Readers: b, Waker: b, Maintainer: b,
		Plugins: []host.PluginConfig{{Name: "greeter", Queue: "guests", Runner: greeter{greeted}}},
	})
	if err != nil {
		log.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- h.Run(ctx) }()

	if _, err := b.Send(ctx, "guests", broker.Outgoing{Body: []byte("Ada")}); err != nil {
		log.Fatal(err)
	}
	fmt.Println(<-greeted)

	stop() // Run finishes what it has begun, and returns
	if err := <-ended; err != nil {
		log.Fatal(err)
	}
	// Output: Hello, Ada!
}
