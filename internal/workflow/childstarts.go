package workflow

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/internal/workflow/journal"
)

// A child's input was written for the version that started it. So a child changes version only if a replay of its parent on the other
// version starts it too, with the same type and input. Its result is read by the version of its parent, so it also stays where its parent must.

// isSameStart compares the start of the open child of command n with the one that a replay has made in its place.
func isSameStart(j *journal.Journal, n int, messageType string, input []byte) bool {
	recordedType := cmp.Or(optionsOfChild(j, n).Type, broker.TypeDefault)
	return recordedType == cmp.Or(messageType, broker.TypeDefault) && bytes.Equal(j.Command(n).Data, input)
}

// TiedChildren returns the commands of the open children that share the version of a workflow of queue, in order.
func TiedChildren(j *journal.Journal, queue string) []int {
	return slices.DeleteFunc(slices.Sorted(maps.Values(j.Children)), func(n int) bool {
		return j.Command(n).Queue() != queue || !SharesVersion(j, n)
	})
}

// replayStarts is Replay. It also returns those of TiedChildren that the code has not started in the same way, even if the replay fails.
func replayStarts(j *journal.Journal, queue string, run func(*Call) model.Settlement) (changed []int, err error) {
	same := map[int]bool{}
	err = Replay(j, nil, func(call *Call) model.Settlement {
		call.sameStarts = same
		return run(call)
	})
	return slices.DeleteFunc(TiedChildren(j, queue), func(n int) bool { return same[n] }), err
}

// JobStore finds the relatives of a job.
type JobStore interface {
	journal.Store
	// Job is as in model.Jobs.
	Job(ctx context.Context, queue, id, uid string) (broker.Job, error)
}

// Target is a version to which the jobs of a queue may move.
type Target struct {
	Store         JobStore
	Queue, Digest string
	Parents       *ParentCache
	// Run calls the version's handler for a replay.
	Run func(context.Context, *model.Unit, *Call) model.Settlement
}

// Replay checks that a workflow replays on the version, and starts its open children in the same way there.
func (t *Target) Replay(ctx context.Context, job *broker.Job, history *journal.Journal) error {
	m := broker.Message{MessageID: job.ID, JobUID: job.UID, SessionID: job.ID, Kind: broker.KindApp, Type: history.MessageType(), Priority: job.Priority}
	if job.Input != nil {
		m.Properties, m.PropertyTypes = job.Input.Properties, job.Input.PropertyTypes
	}
	unit := &model.Unit{Messages: []broker.Message{m}}
	changed, err := replayStarts(history, t.Queue, func(call *Call) model.Settlement { return t.Run(ctx, unit, call) })
	if err != nil || len(changed) == 0 {
		return err
	}
	return fmt.Errorf("this version would start %s with another type or input, beginning with %q",
		english.Plural(len(changed), "unfinished child job"), history.Command(changed[0]).Name)
}

// WouldStart reports whether the version would have started job as its parent did. It is true of a job that shares no parent's version.
// It checks the ancestors too, because a parent that passes its input on starts the same child in both versions, whatever that input means.
func (t *Target) WouldStart(ctx context.Context, job *broker.Job) (bool, error) {
	for job.ParentQueue == t.Queue && job.Version != t.Digest {
		parent, err := t.Store.Job(ctx, t.Queue, job.ParentID, "")
		if err != nil {
			return false, unlessUnreadable(err)
		}
		start, err := t.compareStart(ctx, &parent, job.ID)
		if start != sameStart {
			return start == untiedStart, unlessUnreadable(err)
		}
		job = &parent
	}
	return true, nil
}

// CountChildren returns the number of a workflow's TiedChildren, and of those for which WouldStart is false.
func (t *Target) CountChildren(ctx context.Context, parent *broker.Job, history *journal.Journal) (started, staying int, err error) {
	started = len(TiedChildren(history, t.Queue))
	startsParent, err := t.WouldStart(ctx, parent)
	stays := !startsParent
	if startsParent && err == nil {
		stays, err = t.keepsChildren(ctx, parent, history)
	}
	switch {
	case err != nil:
		return 0, 0, err
	case stays:
		return started, started, nil
	}
	return started, 0, nil
}

// keepsChildren reports whether a parent cannot move, because its replay diverges or starts a child differently. It fails only if the replay was interrupted.
func (t *Target) keepsChildren(ctx context.Context, parent *broker.Job, history *journal.Journal) (bool, error) {
	err := t.Replay(ctx, parent, history)
	if errors.Is(err, errNotRun) {
		return false, err
	}
	return err != nil, ctx.Err()
}

// unlessUnreadable drops the error of a parent that is gone or damaged. Its children cannot be checked, so they stay.
func unlessUnreadable(err error) error {
	if errors.Is(err, broker.ErrUnknownJob) || errors.Is(err, broker.ErrCorrupt) {
		return nil
	}
	return err
}

// startComparison is how a replay of a parent starts one of its children.
type startComparison int

const (
	otherStart  startComparison = iota // also if that holds for a sibling, if the replay diverges, or if it is unknown
	sameStart                          // with the same type and input
	untiedStart                        // the child does not share its parent's version
)

func (t *Target) compareStart(ctx context.Context, parent *broker.Job, child string) (_ startComparison, err error) {
	if parent.Version == WorkerDigest {
		return untiedStart, nil
	}
	key := parent.UID + " " + parent.Version + " " + t.Digest
	p := t.Parents.get(key, parent.ID)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.history.Children[child] == 0 {
		p.isReplayed = false
		history, _, err := journal.CatchUp(ctx, t.Store, p.history, t.Queue, parent.UID, false)
		if err != nil {
			return otherStart, err
		}
		p.history = history
		t.Parents.resize(key, p, newLiveJournal(history).weight())
	}
	n := p.history.Children[child]
	switch {
	case n == 0: // the parent's id now belongs to another job
		return otherStart, nil
	case !SharesVersion(p.history, n):
		return untiedStart, nil
	case !p.isReplayed:
		if p.keepsChildren, err = t.keepsChildren(ctx, parent, p.history); err != nil {
			return otherStart, err
		}
		p.isReplayed = true
	}
	if p.keepsChildren {
		return otherStart, nil
	}
	return sameStart, nil
}

// ParentCache lets all children of a workflow share one replay. Its zero value is empty, and it is safe for concurrent use.
type ParentCache struct {
	mu      sync.Mutex // guards parents, and the weight of each
	parents cache[*replayedParent]
}

const cachedParentBytes = 16 << 20

type replayedParent struct {
	weight int

	mu            sync.Mutex // guards the fields below, and is held during a replay so that siblings wait for it
	history       *journal.Journal
	isReplayed    bool
	keepsChildren bool
}

func (c *ParentCache) get(key, id string) *replayedParent {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, found := c.parents.take(key)
	if !found {
		p = &replayedParent{history: journal.New(id)}
	}
	c.putLocked(key, p)
	return p
}

func (c *ParentCache) resize(key string, p *replayedParent, weight int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p.weight = weight
	c.putLocked(key, p)
}

func (c *ParentCache) putLocked(key string, p *replayedParent) {
	c.parents.put(key, p, p.weight+journalMemory)
	c.parents.shrink(cachedParentBytes)
}
