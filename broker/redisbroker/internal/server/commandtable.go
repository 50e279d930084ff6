package server

import (
	"context"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// ownCommandTable answers COMMAND where a Cluster's node rejects it. go-redis would otherwise ask three nodes again before each call.
type ownCommandTable struct{ noHook }

// ProcessHook replaces the rejection with the key positions of the commands that Parley uses.
func (ownCommandTable) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		asked, isTable := cmd.(*redis.CommandsInfoCmd)
		if !isTable || failureOf(err) != refusedForUs {
			return err
		}
		table := map[string]*redis.CommandInfo{}
		for _, need := range slices.Concat(Needs, ClusterNeeds, wished) {
			words := strings.Fields(strings.ReplaceAll(need, "|", " "))
			table[words[0]] = &redis.CommandInfo{Name: words[0], FirstKeyPos: int8(max(0, slices.Index(words, "$key")))}
		}
		asked.SetVal(table)
		asked.SetErr(nil)
		return nil
	}
}
