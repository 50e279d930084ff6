package turn

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// ahead is the reply of a transaction that reads messages with XREADGROUP and then calls the plain script.
type ahead struct {
	Settled any    // reply of the preceding turn script, if there is one
	Said    string // reply of the plain script
	Entries []entry
	Lost    bool // the stream has lost its consumer group
}

// evaluates is the command that runs a script for q.
func evaluates(ctx context.Context, r *Reader, script string, q *Request, l *Layout) []any {
	client := r.readers.conn
	return client.FitCall(ctx, script, r.key, q.Args(l, "evalsha", client.DigestOf(script), 1, r.key))
}

// ReadAhead runs a transaction of the calls in before, an XREADGROUP of count messages, and plain, a call of the plain script. With nothing to
// read it omits the XREADGROUP.
func (r *Reader) ReadAhead(ctx context.Context, plain []any, count int, before ...[]any) (a ahead, err error) {
	ctx, cancel := r.try(ctx)
	defer cancel()
	calls := make([]redis.Cmder, 0, len(before)+2)
	for _, args := range before {
		calls = append(calls, redis.NewCmd(ctx, args...))
	}
	raw := r.newRawReply(count)
	reading := redis.NewRawWriteToCmd(ctx, raw, "xreadgroup", "group", record.ConsumerGroup, r.current, "count", count, "streams", r.Prefix+"s:5", ">")
	said := redis.NewCmd(ctx, plain...)
	calls = append(calls, reading, said)
	if count == 0 {
		_ = r.readers.conn.Redis().Process(ctx, said)
	} else {
		_, _ = r.readers.conn.Redis().TxPipelined(ctx, func(p redis.Pipeliner) error { return p.BatchProcess(ctx, calls...) })
	}
	if err := failedCall(ctx, r, calls, count > 0 && reading.Err() == nil); err != nil {
		return a, err
	}
	if len(before) > 0 {
		a.Settled = calls[0].(*redis.Cmd).Val()
	}
	if a.Said, err = said.Text(); err != nil || count == 0 {
		return a, err
	}
	r.readSize = len(raw.b)
	return a, a.read(raw)
}

// failedCall returns the error of a transaction in which a script did not run to its end. The messages that it read were then not
// accounted for.
func failedCall(ctx context.Context, r *Reader, calls []redis.Cmder, read bool) error {
	aborted := func(c redis.Cmder) bool { return redis.HasErrorPrefix(c.Err(), "EXECABORT") }
	i := slices.IndexFunc(calls, func(c redis.Cmder) bool { return c.Err() != nil && !aborted(c) })
	if i < 0 {
		return calls[len(calls)-1].Err() // nil, or the only available explanation
	}
	script := "turn"
	if i == len(calls)-1 {
		script = "plain"
	}
	err := conn.Locate(script, calls[i].Err())
	switch {
	case slices.ContainsFunc(calls, aborted): // aborted by this error, such as READONLY in a failover
		return err
	case redis.HasErrorPrefix(err, "NOSCRIPT"): // restart or SCRIPT FLUSH
		r.Plain, r.hasTurn = false, false
		node, err := r.readers.conn.NodeOf(ctx, r.key) // only this node, since other Cluster nodes may be down
		if err == nil {
			err = r.readers.conn.LoadScript(ctx, node, "plain")
		}
		if err != nil {
			return err
		}
		return errRead
	case read:
		return fmt.Errorf("%w: %v", errRead, err)
	}
	return err
}

// read takes the entries out of the reply of the XREADGROUP.
func (a *ahead) read(reply *rawReply) error {
	var refused string
	var err error
	a.Entries, refused, err = readEntries(reply.b, reply.large...)
	switch {
	case err != nil:
		return err
	case strings.HasPrefix(refused, "NOGROUP"):
		a.Lost = true
	case refused != "":
		return server.Answered(refused)
	}
	return nil
}

// rawReply collects a raw reply, whose memory the messages share. Large strings get separate buffers, in order, so that the reply is not copied
// repeatedly as it grows.
type rawReply struct {
	b     []byte
	large [][]byte
}

// newRawReply returns a buffer for count entries, sized by the last reply.
func (r *Reader) newRawReply(count int) *rawReply {
	return &rawReply{b: make([]byte, 0, min(r.readSize+r.readSize/16, count*2*largeText))}
}

// largeText is the size from which a string gets its own buffer.
const largeText = 1 << 10

// Write implements io.Writer.
func (w *rawReply) Write(p []byte) (int, error) {
	w.b = append(w.b, p...)
	return len(p), nil
}

// ReadFrom implements io.ReaderFrom. go-redis uses it to write each string with its trailing CRLF.
func (w *rawReply) ReadFrom(src io.Reader) (int64, error) {
	limited, ok := src.(*io.LimitedReader)
	if !ok {
		return 0, fmt.Errorf("a text of unknown length: %w", io.ErrUnexpectedEOF)
	}
	n := int(limited.N)
	if n >= largeText+2 {
		text := make([]byte, n)
		w.large = append(w.large, text)
		read, err := io.ReadFull(src, text)
		return int64(read), err
	}
	at := len(w.b)
	w.b = slices.Grow(w.b, n)[:at+n]
	read, err := io.ReadFull(src, w.b[at:])
	return int64(read), err
}
