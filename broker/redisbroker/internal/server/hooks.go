package server

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

// noHook is a redis.Hook that changes nothing. Other hooks embed it.
type noHook struct{}

func (noHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (noHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (noHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// onFailure is a hook that calls note with each command that has failed, and the start of its call, pipeline or transaction.
type onFailure struct {
	noHook
	note func(start time.Time, cmd redis.Cmder, err error)
}

func (h onFailure) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		start := time.Now()
		err := next(ctx, cmd)
		if err != nil {
			h.note(start, cmd, err)
		}
		return err
	}
}

func (h onFailure) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		start := time.Now()
		err := next(ctx, cmds)
		for _, cmd := range cmds {
			if cmd.Err() != nil {
				h.note(start, cmd, cmd.Err())
			}
		}
		return err
	}
}
