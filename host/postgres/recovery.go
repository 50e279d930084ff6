package postgres

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"parley/broker"
)

// recovery is how far this host's sweeps have caught up with the Redis server that runs now.
type recovery struct {
	sweeping atomic.Bool // Run is active, so a sweep will come
	swept    atomic.Pointer[sweptServer]
}

// sweptServer is the first sweep that this host has made for an identity.
type sweptServer struct {
	identity string
	ended    time.Time
}

// jobReader is a Broker that can read a job.
type jobReader interface {
	Job(ctx context.Context, queue, id, uid string) (broker.Job, error)
}

func (r *recovery) noteSweep(identity *string) {
	if last := r.swept.Load(); identity != nil && (last == nil || last.identity != *identity) {
		r.swept.Store(&sweptServer{*identity, time.Now()})
	}
}

// awaitsParent reports whether m starts a child whose parent may have cancelled it in writes that Redis lost. Until its first commit, a
// child has no receipt of its own that would hold it back.
func (d *Database) awaitsParent(ctx context.Context, queue string, m *broker.Message) bool {
	jobs, ok := d.broker.(jobReader)
	if isChild := strings.Contains(m.JobOrigin, ",parent:"); !ok || !isChild || !d.recovery.sweeping.Load() {
		return false
	}
	swept := d.recovery.swept.Load()
	if identity, err := d.identity(ctx, nil); err != nil || swept == nil || swept.identity != identity {
		return true
	}
	if time.Since(swept.ended) > d.opt.Horizon {
		return false
	}
	job, err := jobs.Job(ctx, queue, m.MessageID, m.JobUID) // the sweep may have ended since the delivery
	return err != nil || job.Cancelling && m.Properties[broker.PropertyCancelled] == ""
}
