package conn

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/server"
)

// AnswerOf is a script's reply for one queue in a CallMany.
type AnswerOf struct {
	Value any
	Err   error
}

// CallMany calls an idempotent script for many key prefixes of one node, in one round trip, until each is answered, at most
// server.MaxCallTries times. Each call succeeds or fails independently.
func (cl *Client) CallMany(ctx context.Context, name string, prefixes []string, args ...any) []AnswerOf {
	return cl.callMany(ctx, ctx, name, prefixes, args)
}

// CallManyWithin is CallMany for a caller that gives up on a silent node after timeout. That excludes linking the script and loading it
// into the node, which can take longer on a busy machine.
func (cl *Client) CallManyWithin(ctx context.Context, timeout time.Duration, name string, prefixes []string, args ...any) []AnswerOf {
	cl.scripts[name]()
	loading, cancelLoading := context.WithTimeout(ctx, timeout+server.CallTimeout)
	defer cancelLoading()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return cl.callMany(ctx, loading, name, prefixes, args)
}

// callMany switches from ctx to loading once the node has answered that it lacks the script.
func (cl *Client) callMany(ctx, loading context.Context, name string, prefixes []string, args []any) []AnswerOf {
	out := make([]AnswerOf, len(prefixes))
	todo := make([]int, len(prefixes))
	for i := range todo {
		todo[i] = i
	}
	var p server.Pauses
	teach := false
	for {
		cl.callTogether(ctx, name, prefixes, todo, teach, args, out)
		var unknown, failed []int
		for _, i := range todo {
			switch err := out[i].Err; {
			case redis.HasErrorPrefix(err, "NOSCRIPT"):
				unknown = append(unknown, i)
			case server.Infrastructure(err):
				failed = append(failed, i)
			}
		}
		if teach = len(unknown) > 0; teach {
			ctx, todo = loading, append(unknown, failed...)
			continue
		}
		if todo = failed; len(todo) == 0 || p.Tries+1 == server.MaxCallTries || !p.Wait(ctx) {
			return out
		}
	}
}

// callTogether makes one try, in one pipeline. With teach, the first call sends the script's source, which caches it for the others.
func (cl *Client) callTogether(ctx context.Context, name string, prefixes []string, todo []int, teach bool, args []any, out []AnswerOf) {
	s := cl.scripts[name]()
	cmds := make([]*redis.Cmd, len(todo))
	_, err := cl.Redis().Pipelined(ctx, func(p redis.Pipeliner) error {
		for k, i := range todo {
			keys := cl.ScriptKeys(prefixes[i] + "meta")
			if teach && k == 0 {
				cmds[k] = p.Eval(ctx, s.source, keys, args...)
			} else {
				cmds[k] = p.EvalSha(ctx, s.sha, keys, args...)
			}
		}
		return nil
	})
	cl.SeekNode(err)
	for k, i := range todo {
		out[i].Value, out[i].Err = cmds[k].Val(), Locate(name, cmds[k].Err())
	}
}
