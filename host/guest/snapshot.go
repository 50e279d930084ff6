package guest

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"parley/sdk/abi"
)

// snapshotLife is how long a snapshot is used, and how long a plugin that cannot have one is not tried again.
const snapshotLife = time.Minute

// snapshotsAtLoad makes every instance a restored one where that is allowed. The build tag "restored" sets it, for tests.
var snapshotsAtLoad bool

// snapshot is the state of an instance that has started and has run no attempt. It holds config and secrets, so it belongs to one plugin and stays
// in memory.
type snapshot struct {
	memory  *sharedData
	scratch []byte // takes the runtime's copy of the data segments, which would unshare a hundred pages of each instance. Nothing reads it
	secrets *secretSet
	budget  *Budget
	users   atomic.Int64 // the plugin, and the restores under way

	wall     time.Time // what the start read
	readings []int     // addresses at which it kept that time
	ticks    int64     // the last reading of its monotonic clock
}

func (s *snapshot) size() int64 { return int64(s.memory.size() + len(s.scratch)) }

func (s *snapshot) release() {
	if s.users.Add(-1) == 0 {
		s.budget.countRecycled(-s.size())
		s.memory.close()
		release(s.scratch)
	}
}

// snapshots decides when a plugin has a snapshot.
type snapshots struct {
	mu        sync.Mutex // guards these
	current   *snapshot  // nil: none
	expiry    *time.Timer
	startedAt int64  // mono: when an instance was last needed and had to start; 0: never
	triedAt   int64  // mono: when the last try to take one began; 0: never
	obstacle  string // what keeps new instances from being cheap, by the last try

	turn       sync.Mutex // held by the restore that reads the clock
	restoredAt int64      // mono: when the last one did; guarded by turn

	restores   atomic.Int64
	readsClock atomic.Bool // a handler has done so
}

// use returns the snapshot, which the caller must release. Without one for those secrets, it reports whether the caller should have one taken.
// That costs two starts, so it is for a plugin that needs instances again and again.
func (s *snapshots) use(secrets *secretSet) (_ *snapshot, isDue bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil && s.current.secrets == secrets {
		s.current.users.Add(1)
		return s.current, false
	}
	if s.current != nil {
		s.dropLocked()
		s.triedAt = 0
	}
	now := mono()
	isRecent := func(at int64) bool { return at != 0 && now-at < int64(snapshotLife) }
	if isDue = isRecent(s.startedAt) && !isRecent(s.triedAt); isDue {
		s.triedAt = now
	}
	s.startedAt = now
	return nil, isDue
}

// keep records the outcome of a try. taken may be nil.
func (s *snapshots) keep(taken *snapshot, obstacle string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropLocked()
	if s.current, s.obstacle = taken, obstacle; taken != nil {
		s.expiry = time.AfterFunc(snapshotLife, s.drop)
	}
}

func (s *snapshots) drop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropLocked()
}

func (s *snapshots) dropLocked() {
	if s.current != nil {
		s.expiry.Stop()
		s.current.release()
		s.current = nil
	}
}

func (s *snapshots) lastObstacle() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.obstacle
}

// mayHaveSnapshot reports whether the module can be restored. A deterministic plugin's readings belong to an attempt.
func (p *Plugin) mayHaveSnapshot() bool {
	_, prepares := p.program.module.Export(abi.Snapshot)
	_, resumes := p.program.module.Export(abi.Resume)
	return prepares && resumes && !p.info.Command && !p.opts.Deterministic
}

// takeSnapshotInBackground must be called within a Run or the like, so that Close waits for it.
func (p *Plugin) takeSnapshotInBackground() {
	p.running.Add(1)
	go func() {
		defer p.leave()
		p.takeSnapshot()
	}()
}

var errNoRoom = errors.New("the host is short of memory")

func (p *Plugin) takeSnapshot() {
	taken, err := p.trySnapshot(context.Background()) // the limits of a start bound it, and so does Close
	if err != nil {
		p.snapshots.keep(nil, "It has no snapshot to restore them from, because "+err.Error())
		return
	}
	p.snapshots.keep(taken, "")
}
