package catalog

import (
	"context"
	"maps"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/layout"
)

// The slots of a job's two packs, in the order of scripts/job/jobhash.lua. One of them is no field.
var (
	stateSlots = []string{
		layout.FieldState, layout.FieldAttempts, layout.FieldStarted, layout.FieldFinished, layout.FieldEndedBy, layout.FieldResultType,
		"", layout.FieldRef, layout.FieldLarge, layout.FieldFlow, layout.FieldWaits, layout.FieldPending, layout.FieldKept, layout.FieldDigest,
		layout.FieldMessage, layout.FieldUID, layout.FieldID, layout.FieldSize, layout.FieldResult,
	}
	startSlots = []string{layout.FieldCreated, layout.FieldTrace, layout.FieldOwner, layout.FieldHeader, layout.FieldInput}
)

// JobCmd is a read of a job's record that is part of a pipeline.
type JobCmd struct {
	names        []string
	whole        *redis.MapStringStringCmd
	some         *redis.SliceCmd
	start, state *redis.SliceCmd
}

// ReadJob reads at least the named fields of a job's record, or all without names. It is not atomic.
func ReadJob(ctx context.Context, pipe redis.Pipeliner, prefix, number string, names ...string) JobCmd {
	c := JobCmd{names: names}
	if len(names) == 0 {
		c.whole = pipe.HGetAll(ctx, prefix+layout.KeyRecord+number)
	} else {
		c.some = pipe.HMGet(ctx, prefix+layout.KeyRecord+number, names...)
	}
	c.start = pipe.HMGet(ctx, prefix+layout.KeyStarts, number)
	c.state = pipe.HMGet(ctx, prefix+layout.KeyStates, number) // last, so that a job which is evicted meanwhile is missing as a whole
	return c
}

// Fields returns the fields that are set, once the pipeline has succeeded. A job that does not exist has none.
func (c JobCmd) Fields() map[string]string {
	fields := map[string]string{}
	state, exists := c.state.Val()[0].(string)
	if !exists {
		return fields
	}
	if c.whole != nil {
		maps.Copy(fields, c.whole.Val())
	}
	for i, name := range c.names {
		if value, isSet := c.some.Val()[i].(string); isSet {
			fields[name] = value
		}
	}
	start, _ := c.start.Val()[0].(string)
	unpack(fields, stateSlots, state)
	unpack(fields, startSlots, start)
	return fields
}

func unpack(fields map[string]string, slots []string, pack string) {
	const unset, empty, inOwnHash = "", "=", ">"
	for i, text := range strings.SplitN(pack, "\n", len(slots)) {
		switch {
		case slots[i] == "" || text == unset || text == inOwnHash:
		case text == empty:
			fields[slots[i]] = ""
		default:
			fields[slots[i]] = text
		}
	}
}
