package turn

import (
	"context"

	"parley/internal/model"
)

// MemoryShares is package memoryshare.
type MemoryShares interface {
	// MayStart is asked before an attempt.
	MayStart(plugin string) bool
	// MaySettle is asked after it.
	MaySettle(ctx context.Context, plugin string, reader any, s *model.Settlement) bool
	// Settling is told of a turn that settles.
	Settling(plugin string, reader any) (settled func())
}

// HasMemoryShare reports whether the reader's queue is that of a template's plugin, whose attempts must ask MayStart and MaySettle.
func (r *Reader) HasMemoryShare() bool { return r.hasShare }

// MayStart reports false if a unit must be released without an attempt. It is safe for concurrent use.
func (r *Reader) MayStart() bool { return r.readers.Shares.MayStart(r.entity) }

// MaySettle reports false if a unit must be released in place of s. It is safe for concurrent use.
func (r *Reader) MaySettle(ctx context.Context, s *model.Settlement) bool {
	return r.readers.Shares.MaySettle(ctx, r.entity, r, s)
}
