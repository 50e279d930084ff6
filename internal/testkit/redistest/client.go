package redistest

import (
	"context"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// Client is a *redis.Client, or for a [Cluster] a *redis.ClusterClient. Each package that can reach one of those types takes
// seconds longer to compile, so a test that needs more than this asserts the type.
type Client interface {
	redis.Cmdable
	// Do sends any command.
	Do(ctx context.Context, args ...any) *redis.Cmd
	// Subscribe listens to channels.
	Subscribe(ctx context.Context, channels ...string) *redis.PubSub
	// Close closes the connections before the test ends.
	Close() error
}

// clientOptions are those of every client made here: no retries, so that a lost
// reply shows, and contexts that really cut a call.
func clientOptions(addr, password string) *redis.Options {
	return &redis.Options{
		Addr:                  addr,
		Password:              password,
		MaxRetries:            -1,
		DialerRetries:         1,
		ContextTimeoutEnabled: true,
		MaintNotificationsConfig: &maintnotifications.Config{
			Mode: maintnotifications.ModeDisabled,
		},
	}
}
