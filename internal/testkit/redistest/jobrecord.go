package redistest

import (
	"context"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// packedSlots are the lines of jobs:states and jobs:starts that tests change, from 0.
var packedSlots = map[string]map[string]int{
	"jobs:states": {"state": 0, "flow": 9, "waits": 10, "digest": 13, "result": 18},
	"jobs:starts": {"input": 4},
}

type commander interface {
	Do(ctx context.Context, args ...any) *redis.Cmd
}

// SetJobFields damages or seeds the record whose own hash is key, such as {ns/q}:job:1. fields are names and values in turn.
func SetJobFields(t testing.TB, client commander, key string, fields ...string) {
	t.Helper()
	const script = `local lines = {}
		for line in string.gmatch(redis.call('HGET', KEYS[1], ARGV[1]) .. '\n', '([^\n]*)\n') do lines[#lines + 1] = line end
		lines[ARGV[2] + 1] = ARGV[3]
		return redis.call('HSET', KEYS[1], ARGV[1], table.concat(lines, '\n'))`
	const ownHashSlot, inOwnHash = 6, ">"
	prefix, number, _ := strings.CutLast(key, "job:")
	commands := [][]any{{"EVAL", script, 1, prefix + "jobs:states", number, ownHashSlot, "1"}}
	for i := 0; i < len(fields); i += 2 {
		commands = append(commands, []any{"HSET", key, fields[i], fields[i+1]})
		for hash, slots := range packedSlots {
			if slot, isPacked := slots[fields[i]]; isPacked {
				commands = append(commands, []any{"EVAL", script, 1, prefix + hash, number, slot, inOwnHash})
			}
		}
	}
	for _, command := range commands {
		if err := client.Do(t.Context(), command...).Err(); err != nil {
			t.Fatalf("set fields of %s: %v", key, err)
		}
	}
}
