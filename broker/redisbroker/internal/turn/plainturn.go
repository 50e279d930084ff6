package turn

import (
	"context"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// readsPlain reports whether a call may take the fast path. Before storage format 4 that path needs a MULTI transaction, which a Cluster's client repeats
// by itself when a connection breaks, and which cannot wait for replicas.
func readsPlain(ctx context.Context, r *Reader) bool {
	return r.Plain && !r.NoPlain && (r.ranged || !r.readers.conn.Clustered() && conn.ConfirmationOf(ctx) == nil)
}

// plainTurn runs a turn with the plain script, either with a range or after an XREADGROUP in one transaction. It
// returns nil if the script declined; then nothing was settled or delivered.
func (r *Reader) plainTurn(ctx context.Context, q *Request) (*turnReply, error) {
	q.Number, q.First = r.callNumber(), firstOfRow(q.Plain)
	if r.ranged {
		return r.rangeTurn(ctx, q)
	}
	a, err := r.ReadAhead(ctx, evaluates(ctx, r, "plain", q, &PlainLayout), len(q.Free))
	if redis.HasErrorPrefix(err, "OOM") { // a full Redis rejects the whole transaction, but it does run the turn script
		r.Plain = false
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return handedOut(r, q, &a)
}

// handedOut returns what the plain script delivered of the entries read. It returns nil if the script declined and put them back.
func handedOut(r *Reader, q *Request, a *ahead) (*turnReply, error) {
	word, _, _ := strings.Cut(a.Said, "\n")
	switch word {
	case "NO":
		r.Plain = false
		return nil, nil
	case "OK":
		t := readPlain(a.Said)
		if !t.addPlain(a.Entries, q.Free, r.decode) || t.counted > 0 && record.SeqOf(a.Entries[t.counted-1].ID) > t.top {
			return nil, r.leaveFastPath()
		}
		if a.Lost {
			t.status = "NOGROUP"
		}
		return t, nil
	}
	return nil, r.refusal(word)
}

// leaveFastPath handles entries that differ from what the script counted. Its error returns them to the queue, where the turn script examines them.
func (r *Reader) leaveFastPath() error {
	r.NoPlain = true
	return errRead
}
