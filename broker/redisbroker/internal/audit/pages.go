package audit

import (
	"context"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// eachPage calls a script that checks and repairs one page atomically, until it has seen all. The cursor and the repair flag follow args.
func (a *auditor) eachPage(ctx context.Context, script, queue string, repair bool, args ...any) error {
	c := a.auditor.conn
	for cursor := "0"; ; {
		reply, err := c.RepeatStrings(ctx, script, c.Keys().Prefix(queue)+"meta", slices.Concat([]any{c.Now()}, args, []any{cursor, record.Flag(repair)})...)
		if err != nil {
			return err
		}
		for f := range slices.Chunk(reply[1:], 4) {
			list := &a.rep.Differences
			if f[3] == "1" {
				list = &a.rep.Repaired
			}
			*list = append(*list, broker.Difference{Queue: queue, Rule: f[0], Want: record.Unescape(f[1]), Got: f[2]})
		}
		if cursor = reply[0]; cursor == "0" {
			return nil
		}
	}
}
