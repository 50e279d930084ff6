package redisbroker

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/server"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// slowLoad delays each pipeline that sends a script's source.
type slowLoad struct{}

func (slowLoad) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (slowLoad) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (slowLoad) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, commands []redis.Cmder) error {
		if commands[0].Name() == "eval" {
			<-time.After(server.LookTimeout)
		}
		return next(ctx, commands)
	}
}

func TestAClusterSweepWaitsForItsScriptToLoad(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x := &rig{clusterFixture(t, redistest.StartCluster(t)), t}
	x.b.conn.Redis().AddHook(slowLoad{})
	_, err := x.b.Sweep(t.Context(), []string{"work", "home"})
	x.ok(err)
}
