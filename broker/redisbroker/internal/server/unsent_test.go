package server_test

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/server"
	"parley/internal/testkit/redistest"
)

// TestACommandThatWasNotSentHasAnError: a pipeline whose connection is refused answers none of its commands. They must not look answered.
func TestACommandThatWasNotSentHasAnError(t *testing.T) {
	s := redistest.Start(t)
	gone := redistest.Start(t)
	gone.Kill(t)
	for name, url := range map[string]string{
		"a wrong password": "redis://app:wrong@" + s.Addr(), "no server": "redis://" + gone.Addr(), "no cluster": "redis-cluster://" + gone.Addr(),
	} {
		l, err := server.Dial(server.Options{URL: url})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Client.Close() })
		for kind, pipelined := range map[string]func(context.Context, func(redis.Pipeliner) error) ([]redis.Cmder, error){
			"pipeline": l.Client.Pipelined, "transaction": l.Client.TxPipelined,
		} {
			cmds, err := pipelined(t.Context(), func(p redis.Pipeliner) error {
				p.Get(t.Context(), "{a}")
				return p.Do(t.Context(), "eval", "return 'x'", "1", "{a}").Err()
			})
			if err == nil || len(cmds) != 2 || cmds[0].Err() == nil || cmds[1].Err() == nil {
				t.Errorf("%s, %s: %v, and its commands say %v", name, kind, err, cmds)
			}
		}
	}
}
