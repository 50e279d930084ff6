package server

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/testkit/redistest"
)

func TestALockThatExpiresWhileTheAPIIsStopped(t *testing.T) {
	const yaml = "host: {api: {listen: '127.0.0.1:0'}}\nqueues: [{name: q, lock_duration: 1m, retry: {initial: 0s}}]"
	for _, c := range []struct {
		name     string
		steps    []string
		failures int
	}{
		{"is not counted", []string{"receive", "restart", "expire"}, 0},
		{"counts the second time", []string{"receive", "restart", "expire", "receive", "restart", "expire"}, 2},
		{"counts if it was taken after the restart", []string{"restart", "receive", "expire"}, 1},
		{"counts if it needed no host", []string{"receive directly", "restart", "expire"}, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, redis := t.Context(), client.Options{URL: redistest.Borrow(t).URL()}
			x := newReloadRig(t).start(yaml, Options{Redis: redis})
			token, err := admin.New(x.client).CreateToken(ctx, api.CreateTokenRequest{Name: "worker", Role: api.RoleManage})
			x.must(err)
			_, err = x.client.Send(ctx, "q", api.Outgoing{Body: []byte("m")})
			x.must(err)
			var ahead atomic.Int64
			reaper, err := redisbroker.Open(ctx, redisbroker.Options{URL: redis.URL, Now: func() int64 { return time.Now().UnixMilli() + ahead.Load() }})
			x.must(err)
			defer reaper.Close()

			for _, step := range c.steps {
				switch step {
				case "receive":
					request, err := http.NewRequestWithContext(ctx, http.MethodPost, x.APIURL()+"/v1/queues/q/receive?wait=10s", nil)
					x.must(err)
					request.Header.Set("Authorization", "Bearer "+token.Secret)
					response, err := http.DefaultClient.Do(request)
					x.must(err)
					x.must(response.Body.Close())
				case "receive directly":
					_, err := x.client.Receive(ctx, api.ReceiveRequest{Path: "q", Max: 1})
					x.must(err)
				case "restart":
					x.stop()
					x = newReloadRig(t).start(yaml, Options{Redis: redis})
				case "expire":
					redistest.Eventually(t, "the lock's expiry", func() bool {
						ahead.Add(time.Minute.Milliseconds())
						report, err := reaper.Maintain(ctx)
						x.must(err)
						return len(report.DeadReaders) == 1
					})
				}
			}
			left, err := x.broker.Peek(ctx, "q", 0, 1)
			x.must(err)
			if len(left) != 1 || left[0].DeliveryCount != c.failures {
				t.Fatalf("want one message with %d failed deliveries, got %+v", c.failures, left)
			}
		})
	}
}
