package broker

import "context"

// SlotSharer is the part of a Reader that changes its slots while it is open, so that the hosts of a queue share max_queue_readers evenly.
type SlotSharer interface {
	// ShareSlots gives up the slots that other hosts wait for, or takes free ones, for a reader opened with ReaderOptions.Share. The reader keeps
	// at least occupied slots. It must not be called concurrently with Turn.
	ShareSlots(ctx context.Context, wanted, occupied int) (SlotShare, error)
}

// SlotShare is the answer of ShareSlots.
type SlotShare struct {
	Target  int // slots that the reader should use from now on; 0: it should close
	Granted int // slots that count against the limit: more than Target until the surplus is idle
}

// MemoryShare is the part of a Reader that keeps a template's plugin from filling Redis.
type MemoryShare interface {
	// HasMemoryShare reports whether the queue has a share. The other methods are only for one that has.
	HasMemoryShare() bool
	// MayStart reports whether an attempt may begin.
	MayStart() bool
	// MaySettle reports whether s fits in the share. If not, the unit is to be released.
	MaySettle(ctx context.Context, s *Settlement) bool
}
