package redisbroker

import (
	"sync/atomic"
	"testing"

	"parley/internal/testkit/redistest"
)

func TestReconnectReplacesTheSubscriptionWithoutAWarning(t *testing.T) {
	t.Parallel()
	opt := Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t), Log: func(msg string, args ...any) {
		t.Errorf("logged %s %v", msg, args)
	}}
	b, err := Open(t.Context(), opt)
	must(t, err)
	defer b.Close()
	var subscriptions atomic.Int64
	go func() { _ = b.Wakes(t.Context(), func(string) { subscriptions.Add(1) }) }()
	redistest.Eventually(t, "the subscription", func() bool { return subscriptions.Load() > 0 })
	before := subscriptions.Load()
	must(t, b.Reconnect(t.Context(), opt))
	redistest.Eventually(t, "the new subscription to wake everything", func() bool { return subscriptions.Load() > before })
}
