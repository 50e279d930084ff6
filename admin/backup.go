package admin

import (
	"context"
	"io"

	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/text/optionnames"
)

// ExportSummary describes an exported namespace.
type ExportSummary = redisbroker.ExportSummary

// ImportOptions are the options of Import: Rename accepts the export of a namespace with another name, and Progress is as in Export.
type ImportOptions = redisbroker.ImportOptions

// Export writes a namespace that nothing changes meanwhile to out; see [redisbroker.Broker.Export].
func (a *Admin) Export(ctx context.Context, out io.Writer, progress func(stage string, keys, bytes int64)) (ExportSummary, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return ExportSummary{}, err
	}
	return a.broker.Export(ctx, out, progress)
}

// Import fills an empty namespace from an export; see [redisbroker.Import]. It connects by itself, because no client can open a namespace
// whose import was interrupted. Follow it with Audit.
func Import(ctx context.Context, target client.Options, in io.Reader, opt ImportOptions) (ExportSummary, error) {
	summary, err := redisbroker.Import(ctx, storeOptions(target), in, opt)
	return summary, optionnames.Reword(err)
}
