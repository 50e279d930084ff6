package migrate

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/hosts"
	"parley/internal/text/english"
)

// earlierUsers names the programs of earlier releases that use the namespace, or returns "". Each of its checks covers the other: a frozen host
// has no heartbeat, and one that is reconnecting has no subscription.
func (m *Migrator) earlierUsers(ctx context.Context) (string, error) {
	names, err := m.earlierHosts(ctx)
	if err != nil {
		return "", err
	}
	if len(names) > 0 {
		return english.Plural(len(names), "host") + " (" + english.FirstFew(names) + ")", nil
	}
	subscribers, err := m.earlierSubscribers(ctx)
	if err != nil || subscribers <= 0 {
		return "", err
	}
	return english.Plural(subscribers, "connected program") + " (a Go client, a command that waits, or a frozen host; Redis shows them in CLIENT LIST TYPE pubsub)", nil
}

// earlierHosts returns the hosts that have a heartbeat without hosts.Pulse. Those without plugins had a registry of their own.
func (m *Migrator) earlierHosts(ctx context.Context) ([]string, error) {
	key := m.conn.Keys().Key("hosts:pluginless")
	now, err := m.conn.TimeWithin(ctx, key, 0)
	if err != nil {
		return nil, err
	}
	names, err := m.conn.Redis().ZRangeByScore(ctx, key, &redis.ZRangeBy{Min: strconv.FormatInt(now.UnixMilli(), 10), Max: "+inf"}).Result()
	if err != nil {
		return nil, m.conn.Fault("list hosts", err)
	}
	withPlugins, err := hosts.New(m.conn).LiveNames(ctx, func(hasPulse bool, _ int64) bool { return !hasPulse })
	return slices.Compact(slices.Sorted(slices.Values(append(names, withPlugins...)))), err
}

// earlierSubscribers publishes, because users' ACLs lack PUBSUB. A tool that subscribes to a pattern gets both messages, and so does not count.
func (m *Migrator) earlierSubscribers(ctx context.Context) (int64, error) {
	channel := "parley:" + m.conn.Namespace() + ":wake"
	var subscribers atomic.Int64
	err := m.conn.EachMaster(ctx, func(node redis.Cmdable) error {
		pipe := node.Pipeline()
		all, patterns := pipe.Publish(ctx, channel, ""), pipe.Publish(ctx, channel+"-unused", "")
		_, err := pipe.Exec(ctx)
		if count := all.Val() - patterns.Val(); count > 0 {
			subscribers.Add(max(count-subscribersOfOtherDatabases(ctx, node), 0))
		}
		return err
	})
	return subscribers.Load(), m.conn.Fault("count the programs of earlier releases", err)
}

// subscribersOfOtherDatabases counts the connections that may be hosts of a namespace with the same name, since all databases of a server share
// its channels. It returns 0 for a user who may not list clients.
func subscribersOfOtherDatabases(ctx context.Context, node redis.Cmdable) (count int64) {
	pipe := node.Pipeline()
	own, listed := pipe.ClientInfo(ctx), pipe.Do(ctx, "client", "list", "type", "pubsub")
	if _, err := pipe.Exec(ctx); err != nil {
		return 0
	}
	text, _ := listed.Text()
	ownDatabase := "db=" + strconv.Itoa(own.Val().DB)
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		isLikeParley := slices.Contains(fields, "sub=1") && !slices.Contains(fields, "name=") && !strings.Contains(line, " name=sentinel-")
		if isLikeParley && !slices.Contains(fields, ownDatabase) {
			count++
		}
	}
	return count
}
