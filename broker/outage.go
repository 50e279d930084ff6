package broker

import (
	"context"
	"strings"
	"time"
)

// OutageReader is the part of a Reader that helps a host through the outages of remote services. Its methods may be called concurrently with
// the others, and after Close.
type OutageReader interface {
	// FairKey returns the fairness key of u as PROPERTY=VALUE, or "" if the queue is not fair.
	FairKey(ctx context.Context, u *Unit) string
	// EndBackoffs makes postponed units deliverable now. It skips one whose backoff is over, or ends after Until, which means that a later
	// failure set it.
	EndBackoffs(ctx context.Context, units []Backoff) error
}

// Backoff names a unit that waits for its next attempt.
type Backoff struct {
	Unit  string    // opaque
	Until time.Time // by the broker's clock
}

// BackoffOf returns the Backoff of u, without a time. It shares no memory with u.
func BackoffOf(u *Unit) Backoff {
	if u.Group != "" {
		return Backoff{Unit: strings.Clone(u.Group)}
	}
	return Backoff{Unit: strings.Clone(u.Messages[0].Ref)}
}
