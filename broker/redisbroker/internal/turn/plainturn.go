package turn

import (
	"context"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/conn"
)

// readsPlain reports whether what a turn hands out may be read ahead of the script plain. A Cluster's client repeats a transaction by
// itself when a connection breaks, so there the script turn reads.
func readsPlain(ctx context.Context, r *Reader) bool {
	return r.Plain && !r.NoPlain && !r.readers.conn.Clustered() && conn.ConfirmationOf(ctx) == nil
}

// plainTurn makes a turn whose bodies no script reads: XREADGROUP and the script plain in one transaction (see the script's
// header). It returns nothing when the script declined: then nothing was settled or handed out.
func (r *Reader) plainTurn(ctx context.Context, q *Request) (*turnReply, error) {
	q.Number, q.First = r.callNumber(), firstOfRow(q.Plain)
	a, err := r.ReadAhead(ctx, evaluates(r, "plain", q, &PlainLayout), len(q.Free))
	if redis.HasErrorPrefix(err, "OOM") { // a full Redis queues nothing of a transaction; it runs the script turn
		r.Plain = false
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return handedOut(r, q, &a)
}

// handedOut is what the script plain handed out of what was read, nil when it declined: then it has put back what was read.
func handedOut(r *Reader, q *Request, a *ahead) (*turnReply, error) {
	word, _, _ := strings.Cut(a.Said, "\n")
	switch word {
	case "NO":
		r.Plain = false
		return nil, nil
	case "OK":
		t, ok := readPlain(a, q.Free, r.decode)
		if !ok { // everything goes back, and the script turn finds out what it is
			r.NoPlain = true
			return nil, errRead
		}
		return t, nil
	}
	return nil, r.refusal(word)
}
