package conn

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/server"
)

// CallNumber returns a new id for a script call. It is unique across clients, since any client may settle a token.
func (cl *Client) CallNumber() string { return cl.boot + "/" + strconv.FormatInt(cl.callN.Add(1), 36) }

// Run calls a script once. It falls back to sending the text when the server does not know it (restart, SCRIPT FLUSH).
// A call that meets the recovery fence has done nothing, and is repeated for a few seconds. So is one that a full Redis rejects; see WithRoom.
func (cl *Client) Run(ctx context.Context, name, key string, args ...any) (any, error) {
	v, err := cl.runReplicated(ctx, name, key, args)
	if !foundNoQueue(name, v) || cl.RepairNode == nil {
		return v, err
	}
	if hasQueue, err := cl.RepairNode(ctx, key); err != nil {
		return nil, err
	} else if !hasQueue {
		return v, nil
	}
	return cl.runReplicated(ctx, name, key, args)
}

// foundNoQueue reports whether a script's reply says NOENT. Such a call has done nothing.
func foundNoQueue(script string, reply any) bool {
	list, _ := reply.([]any)
	if script == "arrive" && len(list) > 0 { // its reply begins with a count
		list = list[1:]
	}
	return reply == "NOENT" || len(list) == 1 && list[0] == "NOENT"
}

func (cl *Client) runPatiently(ctx context.Context, name, key string, args []any) (any, error) {
	var v any
	err := cl.WithRoom(ctx, key, func() (err error) {
		v, err = cl.runOnce(ctx, name, key, args)
		return err
	})
	if isFenced(err) {
		return cl.awaitFence(ctx, key, func() (any, error) { return cl.runOnce(ctx, name, key, args) })
	}
	return v, err
}

func (cl *Client) runOnce(ctx context.Context, name, key string, args []any) (any, error) {
	s := cl.scripts[name]()
	if cl.mustPack(ctx, key, args) {
		s, args = newScript(unpackArguments+s.source), pack(args)
	} else if v, wasCalled, err := cl.callFunction(ctx, name, key, args); wasCalled {
		return v, Locate(name, err)
	}
	v, err := cl.eval(ctx, "evalsha", s.sha, key, args)
	if err != nil && redis.HasErrorPrefix(err, "NOSCRIPT") {
		v, err = cl.eval(ctx, "eval", s.source, key, args)
	}
	return v, Locate(name, err)
}

// onceCmd is a command that a Cluster's client must not send again by itself when a connection breaks: it may have been
// executed. Redirections are followed all the same, since a redirected command was not executed.
type onceCmd struct{ *redis.Cmd }

// NoRetry stops go-redis from retrying the command.
func (onceCmd) NoRetry() bool { return true }

func (cl *Client) eval(ctx context.Context, verb, script, key string, args []any) (any, error) {
	keys := cl.ScriptKeys(key)
	words := append(make([]any, 0, 3+len(keys)+len(args)), verb, script, len(keys))
	for _, k := range keys {
		words = append(words, k)
	}
	cmd := redis.NewCmd(ctx, append(words, args...)...)
	cmd.SetFirstKeyPos(3)
	if c := ConfirmationOf(ctx); c != nil {
		v, err := cl.evalDurably(ctx, c, cmd, key)
		if !c.isDefault || !isRedirect(err) {
			return v, err
		}
		c.Want = 0 // only the Cluster's client finds the slot's new node, and it cannot WAIT there
		cmd.SetErr(nil)
	}
	if cl.Clustered() {
		_ = cl.Redis().Process(ctx, onceCmd{cmd})
		cl.SeekNode(cmd.Err())
	} else {
		_ = cl.Redis().Process(ctx, cmd)
	}
	return cmd.Result()
}

// Repeat calls an idempotent script until it answers, at most server.MaxCallTries times.
func (cl *Client) Repeat(ctx context.Context, name, key string, args ...any) (any, error) {
	var r retries
	for {
		v, err := cl.Run(ctx, name, key, args...)
		if !r.again(ctx, err) {
			return v, err
		}
	}
}

// RepeatStrings is Repeat for scripts that answer a list.
func (cl *Client) RepeatStrings(ctx context.Context, name, key string, args ...any) ([]string, error) {
	v, err := cl.Repeat(ctx, name, key, args...)
	if err != nil {
		return nil, cl.Fault(name, err)
	}
	return ToStrings(v), nil
}

// ToStrings converts a script's reply to a list of strings. A scalar reply becomes one element.
func ToStrings(v any) []string {
	switch x := v.(type) {
	case []any:
		out := make([]string, len(x))
		for i, e := range x {
			switch y := e.(type) {
			case string:
				out[i] = y
			case int64:
				out[i] = fmt.Sprint(y)
			}
		}
		return out
	case string:
		return []string{x}
	case int64:
		return []string{fmt.Sprint(x)}
	}
	return nil
}

// ErrNoAnswer means that a call got no reply, so it may or may not have been executed.
var ErrNoAnswer = errors.New("no answer")

// Known calls a script that deduplicates retries, until it answers or server.MaxCallTries is reached. It sets *maybe if a try may have been
// executed; the error then wraps ErrNoAnswer. Any other error means that nothing was done.
func (cl *Client) Known(ctx context.Context, maybe *bool, name, key string, args []any) (any, error) {
	var r retries
	for {
		v, err := cl.Run(ctx, name, key, args...)
		if err == nil {
			return v, nil
		}
		*maybe = *maybe || server.MaybeDone(err)
		if r.again(ctx, err) {
			continue
		}
		if *maybe {
			return nil, fmt.Errorf("%w from %s", ErrNoAnswer, cl.URL())
		}
		return nil, cl.Fault(name, err)
	}
}

// EndCalls cancels background calls.
func (cl *Client) EndCalls() { cl.end() }
