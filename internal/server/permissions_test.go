package server

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"parley/client"
	"parley/internal/server/health"
	"parley/internal/testkit/redistest"
)

func TestAHostWaitsForItsNewPassword(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	var url atomic.Value
	url.Store(redis.User(t, "app", "+@all", "~*", "&*"))
	refresh := func() (client.Options, error) { return client.Options{URL: url.Load().(string)}, nil }
	first, _ := refresh()
	x := newReloadRig(t).start(onePlugin, Options{Redis: first, RefreshRedis: refresh})

	redis.User(t, "app", "resetpass", ">rotated")
	x.must(redis.Client(t).Do(t.Context(), "CLIENT", "KILL", "USER", "app").Err())
	redistest.Eventually(t, "the host to be unready", func() bool { return errors.Is(x.checkRedis(t.Context()), health.ErrCredentials) })
	if x.awaitCredentials(t.Context(), time.Millisecond) {
		t.Error("a grace period ended well without the new password")
	}

	url.Store("redis://app:rotated@" + redis.Addr())
	redistest.Eventually(t, "the host to be ready", func() bool { return x.checkRedis(t.Context()) == nil })
	x.handles("p", "q")
}
