package hosts

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/record"
)

func (hs *Hosts) settingsKey(name string) string {
	return hs.conn.Keys().Key("hosts:settings:" + record.Escape(name))
}

// writeSettings deletes first, because a full Redis rejects only a script's first write. KEYS 1: settingsKey. ARGV 1: the text  2: ttl in ms.
const writeSettings = `redis.call('DEL', KEYS[1])
return redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])`

// PublishHostSettings stores a host's description of its config file, for package server. The form of text is internal.
func (hs *Hosts) PublishHostSettings(ctx context.Context, name, text string, ttl time.Duration) error {
	err := hs.conn.Redis().Eval(ctx, writeSettings, []string{hs.settingsKey(name)}, text, ttl.Milliseconds()).Err()
	return hs.conn.Fault("publish the settings of host "+name, err)
}

// HostSettings returns the text of PublishHostSettings for each live host, or "" if it has published none.
func (hs *Hosts) HostSettings(ctx context.Context) (map[string]string, error) {
	live, err := hs.LiveNames(ctx, nil)
	if err != nil || len(live) == 0 {
		return nil, err
	}

	replies, err := hs.conn.PipeEach(ctx, live, func(pipe redis.Pipeliner, name string) *redis.StringCmd { return pipe.Get(ctx, hs.settingsKey(name)) })
	if err != nil && !errors.Is(err, redis.Nil) {
		return nil, hs.conn.Fault("read the settings of hosts", err)
	}
	texts := map[string]string{}
	for i, name := range live {
		texts[name] = replies[i].Val()
	}
	return texts, nil
}
