package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// batchItems also keeps a command below conn.MaxArguments.
const batchItems = 1000

// loader writes items in batches. The file cannot choose the commands or the key prefix.
type loader struct {
	importer
	source record.Namespace
	tally  *tally

	key, expiry  string // of the current key
	skipped      string // the name of the current key, if it is left out
	commands     [][]any
	items, bytes int // of the commands
}

func (l *loader) load(ctx context.Context, file *fileReader) error {
	if err := file.each(func(it item) error { return l.add(ctx, it) }); err != nil {
		return err
	}
	if err := l.endKey(ctx); err != nil {
		return err
	}
	return l.flush(ctx)
}

func (l *loader) add(ctx context.Context, it item) error {
	if l.skips(it) {
		return nil
	}
	switch it.kind {
	case kindKey:
		if err := l.endKey(ctx); err != nil {
			return err
		}
		l.key, l.expiry = keyPrefix(l.conn)+it.words[0], it.words[1]
	case kindField:
		it.words[0], it.words[1] = l.adapt(it.words[0], it.words[1])
	}
	l.tally.add(it)
	l.addCommands(it)
	l.items, l.bytes = l.items+1, l.bytes+it.size()
	if l.items < batchItems && l.bytes < pageBytes {
		return nil
	}
	return l.flush(ctx)
}

// skips leaves the tokens out of a renamed copy, where a revocation in the original would not reach them. It still counts them.
func (l *loader) skips(it item) bool {
	if it.kind == kindKey {
		l.skipped = ""
		if l.source != l.conn.Keys() && hasSubject(it.words[0], "tokens") {
			l.skipped = it.words[0]
		}
	}
	if it.isTokenIn(l.skipped) {
		l.tally.tokens++
	}
	return l.skipped != ""
}

// endKey sets the expiry, last, so that later writes cannot bring back a part of an expired key.
func (l *loader) endKey(ctx context.Context) error {
	if l.expiry == "" {
		return nil
	}
	now, err := l.conn.Time(ctx, l.conn.Keys().Key(""))
	l.command("pexpire", l.key, record.Int(l.expiry)-now.UnixMilli())
	return err
}

// adapt rewrites the hash fields that depend on the server or on the namespace's name.
func (l *loader) adapt(field, value string) (string, string) {
	switch _, name := record.SplitKey(l.key); name {
	case "databases":
		if field == "" { // with the original's identity, both copies could use a database at once
			value = rand.Text()
		}
	case "hw", "skip":
		if rest, ok := strings.CutPrefix(field, l.source.Queues()); ok {
			field = l.conn.Keys().Queues() + rest
		}
	case "meta":
		value = adaptMeta(field, value, l.conn.Clustered())
	}
	return field, value
}

func adaptMeta(field, value string, clustered bool) string {
	var direct string // the mark that lets a script write to another queue
	switch {
	case value == "":
		return value
	case field == "run": // an import may lack later writes, even on the server that it came from
		return "imported"
	case field == "fwd":
		direct = "d"
	case field == "actq" || field == "ndl":
		direct = "+"
	}
	if value = strings.TrimPrefix(value, direct); clustered {
		return value
	}
	return direct + value
}

func (l *loader) addCommands(it item) {
	switch w := it.words; it.kind {
	case kindString:
		l.command("set", l.key, w[0])
	case kindField:
		l.extend("hset", w)
	case kindElement:
		l.extend("rpush", w)
	case kindMember:
		l.extend("sadd", w)
	case kindScored:
		l.extend("zadd", w)
	case kindStream:
		l.command("xgroup", "create", l.key, record.ConsumerGroup, noID, "mkstream")
		l.command("xgroup", "destroy", l.key, record.ConsumerGroup)
	case kindGroup:
		l.command("xgroup", "create", l.key, w[0], w[1], "mkstream")
	case kindConsumer:
		l.command("xgroup", "createconsumer", l.key, w[0], w[1])
	case kindEntry:
		l.command("xadd", l.key)
		l.extend("xadd", w)
	case kindPending:
		l.command("xclaim", l.key, w[0], w[1], 0, w[2], "retrycount", w[3], "idle", w[4], "force", "justid")
	case kindDeleted:
		l.command("xdel", l.key, w[0])
	}
}

func (l *loader) command(args ...any) { l.commands = append(l.commands, args) }

// extend adds words to the last command if that is the same one for the current key, and otherwise to a new one.
func (l *loader) extend(name string, words []string) {
	last := len(l.commands) - 1
	if last < 0 || l.commands[last][0] != name || l.commands[last][1] != l.key {
		l.command(name, l.key)
		last++
	}
	for _, word := range words {
		l.commands[last] = append(l.commands[last], word)
	}
}

func (l *loader) flush(ctx context.Context) error {
	if err := l.checkClaim(ctx); err != nil {
		return err
	}
	pipe := l.conn.Redis().Pipeline()
	for _, args := range l.commands {
		keyPosition := int8(1)
		if args[0] == "xgroup" {
			keyPosition = 2
		}
		pipe.Do(ctx, args...).SetFirstKeyPos(keyPosition)
	}
	l.commands, l.items, l.bytes = nil, 0, 0
	_, err := pipe.Exec(ctx)
	switch err = l.conn.Fault("import", err); {
	case errors.Is(err, broker.ErrQuota):
		return broker.ErrQuota.With("Redis at %s is too small for the import; raise its maxmemory, and import again", l.conn.URL())
	case errors.As(err, new(redis.Error)): // the checksum comes only at the end
		return fmt.Errorf("%w; the export may be damaged", err)
	}
	return err
}
