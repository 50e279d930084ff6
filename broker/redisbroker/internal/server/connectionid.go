package server

import (
	"context"
	"crypto/rand"
	"sync"

	"github.com/redis/go-redis/v9"
)

// watchedConnection is a connection that is kept out of the pool, which would replace it unnoticed.
type watchedConnection struct {
	id   string
	conn interface {
		Ping(ctx context.Context) *redis.StatusCmd
		Close() error
	}
}

// watchedConnections has one for each node that ConnectionID was asked about.
type watchedConnections struct {
	mu     sync.Mutex
	byNode map[string]watchedConnection
}

// ConnectionID returns a name that changes whenever the connection to the node of a key prefix has broken, as it does at each restart and failover.
func (s *Server) ConnectionID(ctx context.Context, prefix string) (string, error) {
	name, node, err := s.ClockNode(ctx, prefix)
	if err != nil {
		return "", s.Fault("find the node of a queue", err)
	}
	s.watched.mu.Lock()
	defer s.watched.mu.Unlock()
	if old, exists := s.watched.byNode[name]; exists {
		if old.conn.Ping(ctx).Err() == nil {
			return old.id, nil
		}
		_ = old.conn.Close() // it has failed already
		delete(s.watched.byNode, name)
	}
	opened := watchedConnection{id: rand.Text(), conn: node.(*redis.Client).Conn()}
	if err := opened.conn.Ping(ctx).Err(); err != nil {
		_ = opened.conn.Close()
		return "", s.Fault("connect", err)
	}
	if s.watched.byNode == nil {
		s.watched.byNode = map[string]watchedConnection{}
	}
	s.watched.byNode[name] = opened
	return opened.id, nil
}
