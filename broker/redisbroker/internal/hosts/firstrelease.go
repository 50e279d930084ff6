package hosts

import (
	"context"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// FirstRelease describes the traces of release 0.1 in a namespace.
type FirstRelease struct {
	Connects string   // how many of its clients have ever connected; "" for none
	Hosts    []string // its live hosts
}

// FindFirstRelease costs one GET in a namespace that 0.1 never used.
func FindFirstRelease(ctx context.Context, c *conn.Client) (FirstRelease, error) {
	boot, err := c.Redis().Get(ctx, c.Keys().Key("boot")).Result()
	if err != nil && !server.IsNil(err) {
		return FirstRelease{}, c.Fault("check for older clients", err)
	}
	old := FirstRelease{Connects: strings.TrimPrefix(boot, "closed")} // see define.lua
	if old.Connects == "" {
		return old, nil
	}
	old.Hosts, err = Below(ctx, c, record.FirstFormat)
	return old, err
}

// CheckMix rejects definitions that are unsafe beside the live hosts of 0.1. Those hosts would strand the messages of a dialog that a
// later build has moved to a backlog, cannot read its transmission records, which a Cluster needs for every handler's send, and bypass
// newer settings.
func (old FirstRelease) CheckMix(defs []broker.Definition, clustered bool) error {
	if len(old.Hosts) == 0 {
		return nil
	}
	for _, d := range defs {
		cause := unsafeFeature(d)
		if clustered {
			cause = "a Redis Cluster"
		}
		if cause != "" {
			return broker.ErrFormat.With("%s uses %s, which is unsafe while hosts of release 0.1 run beside this build. Stop these hosts first: %s",
				d.Ref(), cause, strings.Join(old.Hosts, ", ")).WithHint(". See parley docs upgrading")
		}
	}
	return nil
}

func unsafeFeature(d broker.Definition) string {
	q, _ := d.(broker.QueueSettings)
	switch {
	case d.Ref().Kind == broker.KindService:
		return "dialogs"
	case q.Topic != nil || q.Subscription != nil:
		return "topics"
	case q.ForwardTo != "":
		return "forward_to"
	case q.DetectDuplicates:
		return "requires_duplicate_detection"
	case q.RequiresSession:
		return "requires_session"
	case q.ExpireSessions:
		return "expire_whole_sessions"
	case q.MaxSize > 0:
		return "max_size"
	case q.Durable > 0:
		return "durable"
	}
	return ""
}
