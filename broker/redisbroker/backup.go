package redisbroker

import (
	"cmp"
	"context"
	"io"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/backup"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// ExportSummary describes an exported namespace.
type ExportSummary struct {
	Namespace   string    // the exported namespace
	Time        time.Time // when the export began
	Keys, Bytes int64     // Bytes is before compression
	Tokens      int       // how many API tokens the export has
}

// ImportOptions are the options of Import.
type ImportOptions struct {
	// Rename accepts the export of a namespace with another name, unless that has used a database. The copy gets no API tokens.
	Rename bool
	// Progress is as in Export.
	Progress func(stage string, keys, bytes int64)
}

// Export writes the whole namespace to out. progress may be nil; it is called very often, with the totals of the current stage. It fails
// with broker.ErrQueueInUse while a host is running, or if anything changes meanwhile, and with broker.ErrUnknownModule if Redis has lost a
// module. Import rejects the output of a failed export.
func (b *Broker) Export(ctx context.Context, out io.Writer, progress func(stage string, keys, bytes int64)) (ExportSummary, error) {
	summary, err := backup.Export(ctx, b.conn, out, progress, func() error {
		references, err := b.deployments.ModuleReferences(ctx)
		if losses := model.DescribeLostModules(references); losses != "" {
			return broker.ErrUnknownModule.With("%s, which the export would lack: %s", losses, model.LostModuleRemedy)
		}
		return err
	})
	return ExportSummary(summary), err
}

// Import fills the empty namespace of target from an export, and migrates that of an earlier release. Open fails until it is complete, and it can be repeated after any failure.
// Errors: those of Open; broker.ErrInvalid for a damaged file or another name; broker.ErrInUse if the namespace is not empty;
// broker.ErrQueueInUse while a host is running.
func Import(ctx context.Context, target Options, in io.Reader, opt ImportOptions) (ExportSummary, error) {
	target.URL = cmp.Or(target.URL, defaultURL)
	line, err := server.Dial(serverOptions(target))
	if err != nil {
		return ExportSummary{}, err
	}
	defer func() { _ = line.Client.Close() }()
	c, err := openConn(ctx, target, line.Client, line.Cluster)
	if err != nil {
		return ExportSummary{}, err
	}
	defer c.EndCalls()
	summary, err := backup.Import(ctx, c, in, opt.Rename, opt.Progress)
	if err == nil {
		err = assemble(c).Migrate(ctx)
	}
	return ExportSummary(summary), err
}
