package define

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/system/sleep"
)

const (
	// reconcileDelay gives the client that changed the catalog time to finish, before every host does the same work.
	reconcileDelay = 2 * time.Second
	// reconcileEvery is the interval while the catalog does not change.
	reconcileEvery = 5 * time.Minute
	// auditRecheck is how long a difference must last to be reported, since it may be a change in progress.
	auditRecheck = 200 * time.Millisecond
)

// QueueError is the failure of a namespace-wide task at one queue, where maintenance reports it.
type QueueError struct {
	Prefix string // of the queue's keys
	Err    error
}

// Error implements error.
func (e *QueueError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *QueueError) Unwrap() error { return e.Err }

// Reconcile completes interrupted changes of the queues in only, or of all if it is empty, and returns what it fixed. One failure does not
// stop the rest.
func (df *Definer) Reconcile(ctx context.Context, only ...string) (fixed []broker.Difference, err error) {
	fixed, _, err = df.reconcile(ctx, nil, only)
	return fixed, err
}

// reconcile skips the plugins' queues that are as in checked, which may be nil. If it finds nothing to fix, it returns the catalog that it has checked.
func (df *Definer) reconcile(ctx context.Context, checked *catalog.Known, only []string) (fixed []broker.Difference, clean *catalog.Known, err error) {
	if err := df.dir.Load(ctx); err != nil {
		return nil, nil, err
	}
	unaligned := df.alignPluginQueues(ctx, checked)
	known := df.dir.Now()
	found, failed := df.findDrift(ctx, known, checked, only)
	if failed = cmp.Or(failed, unaligned); failed == nil && len(found)+len(misaligned(known, checked)) == 0 {
		return nil, known, nil
	}
	for _, d := range found {
		if err := df.dir.Load(ctx); err != nil || df.dir.Now().Version != known.Version { // never undo a newer change
			return fixed, nil, err
		}
		if err := d.fix(ctx); err != nil {
			failed = cmp.Or[error](failed, &QueueError{df.conn.Keys().Prefix(d.Queue), err})
			continue
		}
		fixed = append(fixed, d.Difference)
	}
	return fixed, nil, failed
}

// Differences returns what Reconcile would fix.
func (df *Definer) Differences(ctx context.Context, only ...string) (lasting []broker.Difference, err error) {
	find := func() ([]drift, error) {
		if err := df.dir.Load(ctx); err != nil {
			return nil, err
		}
		return df.findDrift(ctx, df.dir.Now(), nil, only)
	}
	before, err := find()
	if err != nil || len(before) == 0 {
		return nil, err
	}
	sleep.For(ctx, auditRecheck)
	after, err := find()
	for _, d := range after {
		if slices.ContainsFunc(before, func(b drift) bool { return b.Difference == d.Difference }) {
			lasting = append(lasting, d.Difference)
		}
	}
	return lasting, err
}

// Reconciler is the maintenance task that runs Reconcile soon after each change of the catalog.
type Reconciler struct {
	definer *Definer

	mu      sync.Mutex // guards the fields below
	version string     // of the catalog when Due last saw it
	next    time.Time

	checked  *catalog.Known // of the last run that found nothing; nil: the next run checks all queues
	nextFull time.Time      // from then on, a run checks all queues again
}

// NewReconciler returns a task that first runs shortly after the host has started.
func NewReconciler(df *Definer) *Reconciler {
	return &Reconciler{definer: df, next: time.Now().Add(reconcileEvery)}
}

// Due reports whether to call Run now.
func (r *Reconciler) Due() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if version := r.definer.dir.Now().Version; version != r.version {
		r.version, r.next = version, time.Now().Add(min(reconcileDelay, time.Until(r.next)))
	}
	if time.Now().Before(r.next) {
		return false
	}
	r.next = time.Now().Add(reconcileEvery)
	return true
}

// Run reconciles all queues, but between full runs only those of plugins that have changed. After a failure or a fix it is due again soon:
// a fix may have raced with a newer change.
func (r *Reconciler) Run(ctx context.Context) error {
	r.mu.Lock()
	if !time.Now().Before(r.nextFull) {
		r.checked, r.nextFull = nil, time.Now().Add(reconcileEvery-reconcileDelay)
	}
	checked := r.checked
	r.mu.Unlock()
	fixed, clean, err := r.definer.reconcile(ctx, checked, nil)
	if len(fixed) > 0 {
		r.definer.conn.Log("completed an unfinished change of definitions", "steps", len(fixed), "queue", fixed[0].Queue)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.checked = cmp.Or(clean, checked); err != nil || len(fixed) > 0 {
		r.next = time.Now().Add(reconcileDelay)
	}
	return err
}

// RunSoon schedules a full run shortly. Call it after a restart or failover, which may keep a catalog change but lose its
// writes to the queues.
func (r *Reconciler) RunSoon() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next, r.nextFull = time.Now().Add(reconcileDelay), time.Time{}
}
