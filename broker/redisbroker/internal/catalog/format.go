package catalog

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// Foreign returns a context that is cancelled with broker.ErrFormat once the namespace is found in a storage format that this client does not support.
// The client then stops using the namespace.
func (d *Directory) Foreign() context.Context { return d.foreign }

// accept returns an error if the directory's version has an unsupported storage format.
func (d *Directory) accept(version string) error {
	format, build := record.Stamped(version)
	if format >= record.FirstFormat && format <= record.LatestFormat {
		return nil
	}
	if record.IsImporting(version) {
		return broker.ErrFormat.With("the import of namespace %q is not complete; wait for it, or run it again if it was interrupted", d.conn.Namespace())
	}
	d.refuse(broker.ErrFormat.With(
		"the namespace %q is in format %d, by Parley %s, and this is Parley %s, which supports formats up to %d: use a build of format %d, or another namespace",
		d.conn.Namespace(), format, build, d.conn.Build(), record.LatestFormat, format).WithHint("; see parley docs upgrading"))
	return context.Cause(d.foreign)
}
