package recovery

import (
	"cmp"
	"context"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/receipts"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model/fence"
)

// The verbs of the script recovery_mark.
const (
	ask      = "ask"
	watch    = "watch"
	look     = "look"
	applied  = "applied"
	swept    = "swept"
	forget   = "forget"
	list     = "list"
	withdraw = "withdraw"
)

// The states of a database on a queue, other than swept.
const (
	stateNone   = "none"
	stateBehind = "behind"
)

// The marks of scripts/lib/swept.lua that are no replication id.
const (
	raisedMark    = "0"
	unknownServer = "-"
)

// mark is an answer of recovery_mark.
type mark struct {
	server, state  string
	hasInbox       bool
	lacksReceipts  bool // of any database
	isTransmitting bool
}

// call calls recovery_mark for each prefix, and returns the replies of the queues that exist.
func (f *Fences) call(ctx context.Context, d *fence.Database, verb, argument string, prefixes []string) (map[string][]string, error) {
	replies := make(map[string][]string, len(prefixes))
	if len(prefixes) == 0 {
		return replies, nil
	}
	var failed error
	for _, onNode := range f.conn.ByNode(ctx, prefixes) {
		for i, answer := range f.conn.CallMany(ctx, "recovery_mark", onNode, f.conn.Now(), record.Escape(d.Name), verb, argument, record.Escape(d.Source)) {
			switch reply := conn.ToStrings(answer.Value); {
			case answer.Err != nil:
				failed = cmp.Or(failed, f.conn.Fault("check the recovery fence", answer.Err))
			case reply[0] == "CHANGED":
				failed = receipts.ErrServerChanged
			case reply[0] != "NOENT":
				replies[onNode[i]] = reply
			}
		}
	}
	return replies, failed
}

// mark is call for the verbs that answer with a mark.
func (f *Fences) mark(ctx context.Context, d *fence.Database, verb, argument string, prefixes []string) (map[string]mark, error) {
	replies, err := f.call(ctx, d, verb, argument, prefixes)
	marks := make(map[string]mark, len(replies))
	for prefix, r := range replies {
		marks[prefix] = mark{server: r[0], state: r[1], hasInbox: r[2] == "1", lacksReceipts: r[3] == "1", isTransmitting: r[4] == "1"}
	}
	return marks, err
}
