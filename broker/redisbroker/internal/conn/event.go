package conn

import (
	"context"

	"github.com/redis/go-redis/v9"
)

// keptEvents is about how many events the namespace keeps.
const keptEvents = 10_000

// NamespaceEvent adds an event to the namespace's stream and notifies its followers. fields are names and escaped values, without the time.
func (cl *Client) NamespaceEvent(ctx context.Context, fields ...any) error {
	now, err := cl.TimeWithin(ctx, cl.Keys().Key(""), FreshClock)
	if err != nil {
		return err
	}
	events := cl.Keys().Key("events")
	err = cl.Redis().XAdd(ctx, &redis.XAddArgs{Stream: events, MaxLen: keptEvents, Approx: true, Values: append(fields, "time", now.UnixMilli())}).Err()
	if err == nil {
		cl.Redis().Publish(ctx, cl.Keys().Channel(), "e "+events) // a lost notification only delays it
	}
	return err
}
