package test

import (
	"context"
	"log"
	"log/slog"

	"parley"
)

var (
	ctx   = context.Background()
	quiet = slog.New(slog.DiscardHandler)
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// next waits for a message on a queue, and consumes it.
func next(c *parley.Client, queue string) *parley.Delivery {
	for d, err := range c.Messages(ctx, queue) {
		check(err)
		check(d.Complete(ctx))
		return d
	}
	return nil
}
