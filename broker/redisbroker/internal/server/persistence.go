package server

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"parley/broker"
)

// SnapshotsOnly returns the addresses of the masters that persist as Redis does out of the box: with snapshots, and with neither an
// append-only file nor a replica. A server without snapshots was made a throwaway on purpose, and one that hides its settings is managed.
func (s *Server) SnapshotsOnly(ctx context.Context) []string {
	if s.Emulated() || s.noInfo.Load() || s.noConfig.Load() {
		return nil
	}
	var mu sync.Mutex // guards found
	var found []string
	_ = eachMaster(ctx, s, func(ctx context.Context, c *redis.Client) error { // other calls report a master that is away
		info := parseInfo(c.Info(ctx, "persistence", "replication").Val())
		if info["aof_enabled"] == "0" && info["connected_slaves"] == "0" && c.ConfigGet(ctx, "save").Val()["save"] != "" {
			mu.Lock()
			defer mu.Unlock()
			found = append(found, c.Options().Addr)
		}
		return nil
	})
	if !s.cluster && found != nil {
		return []string{s.URL()} // behind Sentinels, the client has no address
	}
	slices.Sort(found)
	return found
}

// RequirePersistence rejects a server that SnapshotsOnly names, before a namespace is created or migrated on it.
func (s *Server) RequirePersistence(ctx context.Context) error {
	masters := s.SnapshotsOnly(ctx)
	if masters == nil {
		return nil
	}
	return broker.ErrInvalid.With("Redis at %s keeps only snapshots, so a crash would lose up to an hour of accepted messages; nothing was changed. "+
		"Run CONFIG SET appendonly yes on it, and then CONFIG REWRITE; without a config file, start it with --appendonly yes from now on. "+
		`If its data may be lost, run CONFIG SET save "" instead`, strings.Join(masters, " and "))
}
