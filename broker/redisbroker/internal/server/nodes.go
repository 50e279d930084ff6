package server

import (
	"context"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"
)

// ClockNode names the node that has the keys of a prefix: "" on a standalone server.
func (s *Server) ClockNode(ctx context.Context, prefix string) (name string, node Client, err error) {
	cc, ok := s.rdb.(*redis.ClusterClient)
	if !ok {
		return "", s.rdb, nil
	}
	n, err := cc.MasterForKey(ctx, prefix+"meta")
	if err != nil {
		return "", nil, err
	}
	return n.Options().Addr, n, nil
}

// NodeOf is the client of the one server that has key.
func (s *Server) NodeOf(ctx context.Context, key string) (redis.Cmdable, error) {
	if cc, ok := s.rdb.(*redis.ClusterClient); ok {
		return cc.MasterForKey(ctx, key)
	}
	return s.rdb, nil
}

// ByNode groups key prefixes by node, so that an unreachable node does not block the others. A standalone server has the single group "".
func (s *Server) ByNode(ctx context.Context, prefixes []string) map[string][]string {
	if !s.cluster {
		return map[string][]string{"": prefixes}
	}
	out := map[string][]string{}
	for _, p := range prefixes {
		node := s.HomeOf(ctx, p)
		out[node] = append(out[node], p)
	}
	return out
}

// HomeOf names the node that has the keys of a prefix, as far as is known.
func (s *Server) HomeOf(ctx context.Context, prefix string) string {
	name, _, _ := s.ClockNode(ctx, prefix) //nolint:errcheck // a slot that nobody has now is a node of its own
	return name
}

// EachKey calls f with the keys that have a prefix, some at a time and one call at a time. It may pass a key twice.
func (s *Server) EachKey(ctx context.Context, prefix string, f func(keys []string) error) error {
	pattern := globEscape(prefix) + "*"
	var one sync.Mutex // the nodes of a Cluster are asked side by side
	scan := func(c redis.Cmdable) error {
		var cursor uint64
		for {
			keys, next, err := c.Scan(ctx, cursor, pattern, 500).Result()
			if err != nil {
				return s.Fault("scan", err)
			}
			if len(keys) > 0 {
				one.Lock()
				err := f(keys)
				one.Unlock()
				if err != nil {
					return err
				}
			}
			if cursor = next; cursor == 0 {
				return nil
			}
		}
	}
	hasWholeHashTag := strings.Contains(prefix, "}:")
	if cc, ok := s.rdb.(*redis.ClusterClient); ok && hasWholeHashTag {
		return onStableSlot(ctx, s, cc, prefix+"meta", scan)
	}
	return s.EachMaster(ctx, scan)
}

// EachMaster calls f with the server, or concurrently with each master of a Cluster, and returns the first error.
func (s *Server) EachMaster(ctx context.Context, f func(redis.Cmdable) error) error {
	return eachMaster(ctx, s, func(_ context.Context, c *redis.Client) error { return f(c) })
}

// SeekNode reloads a Cluster's slot map after a node did not answer, since its replica may have taken over. go-redis does that only for
// commands that it may retry, and otherwise once a minute.
func (s *Server) SeekNode(err error) {
	if cc, ok := s.rdb.(*redis.ClusterClient); ok && Infrastructure(err) && !Migrating(err) {
		cc.ReloadState(context.Background()) // it is read in the background, at most five times a second
	}
}

var globEscape = strings.NewReplacer("*", "\\*", "?", "\\?", "[", "\\[", "]", "\\]", "\\", "\\\\").Replace

// eachMaster visits the server, or all masters of a Cluster at once.
func eachMaster(ctx context.Context, s *Server, visit func(context.Context, *redis.Client) error) error {
	switch c := s.rdb.(type) {
	case *redis.ClusterClient:
		return c.ForEachMaster(ctx, visit)
	case *redis.Client:
		return visit(ctx, c)
	}
	return nil
}
