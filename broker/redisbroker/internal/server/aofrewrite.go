package server

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// A power loss can cut the append-only file inside a script's writes. Redis starts without that half, but leaves it in the file and applies
// it at the restart after, on top of newer data. A rewrite removes it. Redis does not report such a cut, so every restart needs one.

const (
	restartPoll = 5 * time.Second
	// rewriteRetry is long, because each request that is denied adds to the ACL LOG, and each rewrite that fails has cost a fork.
	rewriteRetry = 10 * time.Minute

	// firstRunsKey has the run ids of the masters that a host first saw with an append-only file. Any other has started since.
	firstRunsKey = "hosts:first_runs"
)

// aofMaster is a master that has an append-only file.
type aofMaster struct {
	client               *redis.Client
	runID                string
	rewritten, rewriting bool // its append-only file, since the server started
}

// aofMasters returns those that answer, and an error if another did not.
func aofMasters(ctx context.Context, s *Server) (masters []aofMaster, err error) {
	var mu sync.Mutex // guards masters
	err = eachMaster(ctx, s, func(ctx context.Context, c *redis.Client) error {
		text, err := c.Info(ctx, "server", "persistence").Result()
		info := parseInfo(text)
		if info["aof_enabled"] != "1" {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		masters = append(masters, aofMaster{
			client: c, runID: info["run_id"],
			rewritten: info["aof_last_rewrite_time_sec"] != "-1" && info["aof_last_bgrewrite_status"] != "err",
			rewriting: info["aof_rewrite_in_progress"] == "1" || info["aof_rewrite_scheduled"] == "1",
		})
		return nil
	})
	return masters, err
}

// mastersNeedingRewrite returns the restarted masters that need a rewrite, skipping unreachable ones. With record, it
// stores the first run ids if no host has.
func mastersNeedingRewrite(ctx context.Context, s *Server, record bool) []aofMaster {
	masters, incomplete := aofMasters(ctx, s)
	if len(masters) == 0 {
		return nil
	}
	firstRuns, err := s.rdb.Get(ctx, s.ns.Key(firstRunsKey)).Result()
	if IsNil(err) && record && incomplete == nil {
		for _, m := range masters {
			firstRuns += m.runID + " "
		}
		_ = s.rdb.Set(ctx, s.ns.Key(firstRunsKey), firstRuns, 0).Err() // the next poll tries again
	}
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(masters, func(m aofMaster) bool { return m.rewritten || strings.Contains(firstRuns, m.runID) })
}

// RewriteAfterRestarts asks each master that has restarted to rewrite its append-only file, until ctx ends.
func (s *Server) RewriteAfterRestarts(ctx context.Context) {
	retryIn := map[string]time.Duration{} // by run id
	poll := time.NewTicker(restartPoll)
	defer poll.Stop()
	for ctx.Err() == nil {
		if !s.noInfo.Load() {
			s.requestRewrites(ctx, retryIn)
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
		}
	}
}

func (s *Server) requestRewrites(ctx context.Context, retryIn map[string]time.Duration) {
	for _, m := range mastersNeedingRewrite(ctx, s, true) {
		retryIn[m.runID] -= restartPoll
		if m.rewriting || retryIn[m.runID] > 0 {
			continue
		}
		err := m.client.BgRewriteAOF(ctx).Err()
		otherHostWasFirst := err != nil && strings.Contains(err.Error(), "already in progress")
		if ctx.Err() != nil || otherHostWasFirst || (Infrastructure(err) && !isDenial(err)) {
			continue
		}
		retryIn[m.runID] = rewriteRetry
		if err != nil && strings.Contains(err.Error(), "unknown command") {
			s.Log("Redis has restarted and has no BGREWRITEAOF; if that followed a power loss, run parley audit now and after the next restart",
				"server", m.client.Options().Addr)
		} else if err != nil {
			s.Log("Redis has restarted and rejects BGREWRITEAOF; run it before the next restart, which could otherwise lose or repeat messages after a power loss",
				"server", m.client.Options().Addr, "reason", err.Error())
		}
	}
}
