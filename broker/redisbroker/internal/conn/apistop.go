package conn

import (
	"context"
	"time"
)

const (
	// apiStopKey holds the time, in ms, at which a host last stopped serving the HTTP API.
	apiStopKey       = "hosts:api_stopped"
	apiStopRetention = 7 * 24 * time.Hour
)

// RecordAPIStop stores the current time for LastAPIStop.
func (cl *Client) RecordAPIStop(ctx context.Context) error {
	key := cl.Keys().Key(apiStopKey)
	now, err := cl.TimeWithin(ctx, key, 0)
	if err != nil {
		return err
	}
	return cl.Fault("record that the API stopped", cl.Redis().Set(ctx, key, now.UnixMilli(), apiStopRetention).Err())
}

// LastAPIStop returns when any host of the namespace last shut down its API, or false if that is unknown.
func (cl *Client) LastAPIStop(ctx context.Context) (time.Time, bool) {
	millis, err := cl.Redis().Get(ctx, cl.Keys().Key(apiStopKey)).Int64()
	return time.UnixMilli(millis), err == nil
}
