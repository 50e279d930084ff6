package client_test

import (
	"errors"
	"slices"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/client"
)

func withOrders(t *testing.T, count int) *client.Client {
	t.Helper()
	c := embedded(t.Context())
	t.Cleanup(func() { _ = c.Close() })
	if _, err := c.SendCopies(t.Context(), api.SendCopiesRequest{Queue: "orders", Count: count}); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestPeekPagesCoverEveryMessageOnce(t *testing.T) {
	c := withOrders(t, 6)
	var seen []int64
	pages := 0
	for req := (api.PeekRequest{Path: "orders", Max: 3, From: 1}); req.From > 0; pages++ {
		page, err := c.Peek(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range page.Messages {
			seen = append(seen, m.SequenceNumber)
		}
		req.From = page.Next
	}
	if !slices.Equal(seen, []int64{1, 2, 3, 4, 5, 6}) || pages != 2 {
		t.Errorf("%d pages with %v", pages, seen)
	}
}

func TestConsumeReleasesABatchThatItsCallbackFails(t *testing.T) {
	c := withOrders(t, 2)
	failure := errors.New("disk full")
	err := c.Consume(t.Context(), api.ReceiveRequest{Path: "orders", Max: 2}, api.Settlement{Action: api.ActionComplete}, func([]api.Message) error { return failure })
	if !errors.Is(err, failure) {
		t.Fatalf("got %v", err)
	}
	again, err := c.Receive(t.Context(), api.ReceiveRequest{Path: "orders", Max: 2})
	if err != nil || len(again) != 2 || again[0].DeliveryCount != 1 {
		t.Errorf("got %+v, %v; want both messages on their first delivery", again, err)
	}
}

func TestOnlyALockedMessageCanBeSettled(t *testing.T) {
	c := withOrders(t, 1)
	peeked, err := c.Message(t.Context(), "orders", 1)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Complete(t.Context(), peeked); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("a peeked message: %v", err)
	}
	received, err := c.Receive(t.Context(), api.ReceiveRequest{Path: "orders"})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.DeadLetter(t.Context(), received[0], "NoPrice", ""); err != nil {
		t.Fatal(err)
	}
	if err := c.Complete(t.Context(), received[0]); !errors.Is(err, broker.ErrLockLost) {
		t.Errorf("a settled message: %v", err)
	}
}
