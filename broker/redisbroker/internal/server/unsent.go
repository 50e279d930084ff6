package server

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/redis/go-redis/v9"
)

// tellUnsent is a hook that sets the error on each command of a pipeline that was never sent. go-redis leaves them without one if the connect
// failed, for instance on a wrong password, so they would look answered. A single command has its error.
type tellUnsent struct{ noHook }

// TellUnsent installs the tellUnsent hook on a client and on the clients of its nodes.
func TellUnsent(rdb redis.UniversalClient) {
	rdb.AddHook(tellUnsent{})
	if nodes, ok := rdb.(*redis.ClusterClient); ok {
		nodes.OnNewNode(func(node *redis.Client) { node.AddHook(tellUnsent{}) })
	}
}

// DialHook hides the redis.Nil of a Sentinel that knows no such master, which would look like a command's empty reply.
func (tellUnsent) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := next(ctx, network, addr)
		if errors.Is(err, redis.Nil) {
			err = errors.New(err.Error())
		}
		return conn, err
	}
}

// ProcessPipelineHook handles pipelines and transactions. One that was sent and failed already has a command with an error.
func (tellUnsent) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		err := next(ctx, cmds)
		if err == nil || slices.ContainsFunc(cmds, func(cmd redis.Cmder) bool { return cmd.Err() != nil }) {
			return err
		}
		for _, cmd := range cmds {
			cmd.SetErr(err)
		}
		return err
	}
}
