package backup

import (
	"context"
	"io"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/hosts"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// Summary describes an export.
type Summary struct {
	Namespace   string
	Time        time.Time
	Keys, Bytes int64
	Tokens      int
}

// Export writes the namespace to out, and then reads it again. If both passes agree, the file has its state at the moment between them.
// check runs at that moment.
func Export(ctx context.Context, c *conn.Client, out io.Writer, progress Progress, check func() error) (Summary, error) {
	if err := requireNoHosts(ctx, c, "stop them, or export from a restored snapshot"); err != nil {
		return Summary{}, err
	}
	h, err := readHeader(ctx, c)
	if err != nil {
		return Summary{}, err
	}
	file, err := newFileWriter(out, h)
	if err != nil {
		return Summary{}, err
	}
	written := newTally("exporting", progress)
	if err := scan(ctx, c, written, file); err != nil {
		return Summary{}, err
	}
	if err := check(); err != nil {
		return Summary{}, err
	}
	changed, err := compare(ctx, c, written)
	if err != nil {
		return Summary{}, err
	}
	version, err := readVersion(ctx, c)
	if err != nil {
		return Summary{}, err
	}
	if changed == "" && version != h.Catalog {
		changed = "the definitions"
	}
	if changed != "" {
		return Summary{}, broker.ErrQueueInUse.With(
			"%s changed during the export; stop all hosts, senders and consumers, or export from a restored snapshot", changed)
	}
	return Summary{h.Namespace, h.Time, written.keys, written.bytes, written.tokens}, file.finish()
}

func requireNoHosts(ctx context.Context, c *conn.Client, remedy string) error {
	live, err := hosts.New(c).ListHosts(ctx)
	if err != nil || len(live) == 0 {
		return err
	}
	names := make([]string, len(live))
	for i, host := range live {
		names[i] = host.Name
	}
	return broker.ErrQueueInUse.With(
		"namespace %q has live hosts (%s); %s. A host counts as live for 15 s after its last heartbeat",
		c.Namespace(), listSome(names), remedy)
}

func readVersion(ctx context.Context, c *conn.Client) (string, error) {
	version, err := c.Redis().Get(ctx, keyPrefix(c)+versionKey).Result()
	if server.IsNil(err) {
		return "", nil
	}
	return version, c.Fault("read the catalog's version", err)
}

func readHeader(ctx context.Context, c *conn.Client) (h header, err error) {
	h.Namespace = c.Namespace()
	if h.Catalog, err = readVersion(ctx, c); err != nil {
		return h, err
	}
	if h.Catalog == "" || record.IsImporting(h.Catalog) {
		return h, broker.ErrUnknownEntity.With("nothing is defined in namespace %q at %s; check both names", h.Namespace, c.URL())
	}
	if h.Time, err = c.Time(ctx, c.Keys().Key("")); err != nil {
		return h, err
	}
	found, err := c.Redis().Exists(ctx, keyPrefix(c)+databasesKey).Result()
	h.HasDatabase = found > 0
	return h, c.Fault("read the namespace", err)
}
