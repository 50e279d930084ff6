package redisbroker

import (
	"testing"
	"time"

	"parley/internal/testkit/redistest"
)

func TestKeysExpireOnTheEmbeddedServer(t *testing.T) {
	t.Parallel()
	b, err := OpenEmbedded(t.Context(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	server := b.embedded.server
	for key, ttl := range map[string]time.Duration{"moment": time.Millisecond, "hour": time.Hour, "day": 24 * time.Hour} {
		if err := server.Set(key, "x"); err != nil {
			t.Fatal(err)
		}
		server.SetTTL(key, ttl)
	}
	redistest.Eventually(t, "a key to expire", func() bool { return !server.Exists("moment") })
	if b.SetClockAhead(2 * time.Hour); server.Exists("hour") || !server.Exists("day") {
		t.Errorf("two hours later, the keys are %q", server.Keys())
	}
}

func TestAStallOfTheEmbeddedServerDoesNotExpireAFreshKey(t *testing.T) {
	t.Parallel()
	b, err := OpenEmbedded(t.Context(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	e := b.embedded
	e.mu.Lock()
	defer e.mu.Unlock()
	e.expiredAt = e.expiredAt.Add(-time.Minute)
	if err := e.server.Set("heartbeat", "x"); err != nil {
		t.Fatal(err)
	}
	e.server.SetTTL("heartbeat", 15*time.Second)
	e.expireKeys(0)
	if left := e.server.TTL("heartbeat"); left < 14*time.Second {
		t.Errorf("a key that was just set for 15s has %v left", left)
	}
}

func TestTheEstimateOfTheClockFollowsAJump(t *testing.T) {
	t.Parallel()
	b, err := OpenEmbedded(t.Context(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	for _, ahead := range []time.Duration{0, 11 * time.Hour} {
		b.SetClockAhead(ahead)
		if now, err := b.QueueClock(t.Context(), "q"); err != nil || time.Until(now).Round(time.Hour) != ahead {
			t.Errorf("%v ahead, the clock shows %v, %v", ahead, now, err)
		}
	}
}
