package host

import (
	"context"
	"slices"
	"sync"
	"time"

	"parley/internal/model"
)

const (
	unloadableFor     = 6 * time.Minute // outlasts the backoff of a postponed job
	unloadableRecheck = 10 * time.Second
)

// unloadableVersions has the pinned versions of a queue for which this host has recently postponed a job. The zero value is empty.
type unloadableVersions struct {
	mu       sync.Mutex
	failedAt map[string]time.Time // by digest
}

func (u *unloadableVersions) any() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.failedAt) > 0
}

// add keeps a version until isRepaired says so. No attempt would tell, since the job may next run on another host.
func (u *unloadableVersions) add(digest string, isRepaired func(context.Context) bool) {
	var recheck func()
	recheck = func() {
		ctx, cancel := context.WithTimeout(context.Background(), unloadableRecheck)
		defer cancel()
		repaired := isRepaired(ctx)
		u.mu.Lock()
		defer u.mu.Unlock()
		if repaired || time.Since(u.failedAt[digest]) > unloadableFor {
			delete(u.failedAt, digest)
		} else {
			time.AfterFunc(unloadableRecheck, recheck)
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.failedAt == nil {
		u.failedAt = map[string]time.Time{}
	}
	if u.failedAt[digest].IsZero() {
		time.AfterFunc(unloadableRecheck, recheck)
	}
	u.failedAt[digest] = time.Now()
}

// isRepaired reports whether no job is pinned to a version any more, or whether it now loads. One that has loaded and could not run needs the former.
func (a *attempts) isRepaired(ctx context.Context, digest string, hasLoaded bool) bool {
	held, err := a.store.HeldVersions(ctx)
	if err != nil { // perhaps the host has stopped
		return false
	}
	if !slices.ContainsFunc(held, func(v model.HeldVersion) bool {
		return v.Queue == a.template.Queue && v.Digest == digest && v.Jobs > 0
	}) {
		return true
	}
	if hasLoaded {
		return false
	}
	_, err = a.pinned.Load(ctx, digest)
	return err == nil
}
