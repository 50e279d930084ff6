package console

import (
	"net/http"
	"testing"

	"parley/api"
	"parley/internal/testkit/redistest"
)

func TestAFullRedisIsShownWithWhatFillsIt(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	s := newSite(t, redis.URL())
	b, scoped := s.login(api.RoleRead), s.login(api.RoleRead, "orders")
	s.ok(redis.Client(t).ConfigSet(s.ctx, "maxmemory", "1").Err())
	b.get("").want(http.StatusOK, "Redis is full and rejects new work")
	b.get("memory").want(http.StatusOK, "Redis is full and rejects new work", "Queues, largest first")
	scoped.get("memory").want(http.StatusForbidden)
}
