package turn

import (
	"context"
	"slices"

	"github.com/redis/go-redis/v9"

	"parley/broker"
)

// maySettleAndRead reports whether q can use settleAndRead. It cannot if it puts messages back, since the plain script would not
// deliver those.
func maySettleAndRead(ctx context.Context, r *Reader, q *Request) bool {
	return len(q.Free) > 0 && r.hasTurn && !r.ranged && readsPlain(ctx, r) && !slices.ContainsFunc(q.settle, func(s broker.Settlement) bool {
		return s.Verdict != broker.VerdictCommit && s.Verdict != broker.VerdictDeadLetter
	})
}

// settleAndRead runs a turn on a queue of plain messages whose settlements are not all plain commits. In one transaction, the turn script
// settles and the next messages are read as in plainTurn, so bodies bypass Lua. It returns nil, with nothing done, if the server is out of
// memory.
func (r *Reader) settleAndRead(ctx context.Context, q *Request) (*turnReply, error) {
	settling, reading := *q, *q
	settling.Free, settling.Empty = nil, 0
	reading.Plain, reading.Bytes, reading.Last = nil, 0, q.Number // the first script has already settled when the second begins
	a, err := r.ReadAhead(ctx, evaluates(ctx, r, "plain", &reading, &PlainLayout), len(q.Free), evaluates(ctx, r, "turn", &settling, &TurnLayout))
	if err != nil {
		r.Plain = false // the next turn uses the turn script alone
		if redis.HasErrorPrefix(err, "OOM") {
			return nil, nil
		}
		return nil, err
	}
	t, err := understand(r, a.Settled)
	if err != nil {
		return nil, err
	}
	received, err := handedOut(r, q, &a)
	if err != nil {
		return nil, err
	}
	if received == nil {
		t.plain, t.again = false, t.status != "OFF"
		return t, nil
	}
	received.codes = t.codes
	return received, nil
}
