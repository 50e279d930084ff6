package server

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"parley/broker"
)

// Memory asks the server, or each master of a Cluster, how much memory it uses and may use. One that does not report it is omitted.
func (s *Server) Memory(ctx context.Context) ([]broker.ServerMemory, error) {
	if s.noInfo.Load() {
		return nil, nil // each denied call would add an entry to the ACL LOG
	}
	var mu sync.Mutex // guards all
	var all []broker.ServerMemory
	ask := func(ctx context.Context, c *redis.Client) error {
		text, err := c.Info(ctx, "memory").Result()
		if Infrastructure(err) {
			return err
		}
		m := parseInfo(text)
		mu.Lock()
		defer mu.Unlock()
		if used := number(m["used_memory"]); used >= 0 {
			all = append(all, broker.ServerMemory{Addr: c.Options().Addr, Used: used, Limit: max(0, number(m["maxmemory"]))})
		}
		return nil
	}
	err := eachMaster(ctx, s, ask)
	slices.SortFunc(all, func(x, y broker.ServerMemory) int { return strings.Compare(x.Addr, y.Addr) })
	return all, s.Fault("ask for the memory", err)
}
