package workflow

import (
	"context"
	"errors"
	"slices"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// PinnedVersion returns the digest of the version that a job's message runs unless it moves, or "" if it runs the deployed one.
func PinnedVersion(m *broker.Message) string {
	if m.Journal != nil {
		return m.Journal.Digest
	}
	return parentVersionOf(m)
}

// parentVersionOf is "" for a child that has no version to follow. A queue may have had workers before it had a plugin.
func parentVersionOf(m *broker.Message) string {
	if m.ParentVersion == WorkerDigest {
		return ""
	}
	return m.ParentVersion
}

// SharesVersion reports whether the open child of command n runs its parent's version, provided that it is on the same queue.
func SharesVersion(j *journal.Journal, n int) bool {
	return optionsOfChild(j, n).Version != deployedVersion
}

// chooseFirstVersion is for a job without a journal. If it leaves the digest empty, the plugin chooses as for any message.
func (d *delivery) chooseFirstVersion(ctx context.Context) (err error) {
	m := &d.Unit.Messages[0]
	if d.digest = parentVersionOf(m); d.digest == "" {
		return nil
	}
	current, withdrawn := d.Code.Current(d.digest)
	moves := m.ResubmitCount > 0
	if withdrawn && !moves {
		moves, err = d.wouldBeStartedBy(ctx, current)
	}
	if moves {
		d.digest = current
	}
	return err
}

// tryCurrentVersion moves a workflow to the deployed version if it has a cause to, and may.
func (d *delivery) tryCurrentVersion(ctx context.Context) error {
	m, j := &d.Unit.Messages[0], d.journal
	current, withdrawn := d.Code.Current(d.digest)
	if current == d.digest {
		return nil
	}
	asked := d.head.Upgrade || m.ResubmitCount > 0
	parentHasMoved := parentVersionOf(m) == current
	isPushed := parentHasMoved || withdrawn
	isReleased := len(j.heldBy) > 0 && !slices.ContainsFunc(j.heldBy, j.IsOpen)
	mayPassNow := j.mismatch != current || isReleased
	if asked || isPushed && mayPassNow {
		switch moves, err := d.mayMoveTo(ctx, current); {
		case err != nil:
			return err
		case moves:
			d.digest = current
			return nil
		case len(j.heldBy) > 0:
			d.warn("a workflow keeps its version until its children have ended, because the deployed one would start them with another type or input",
				"version", model.ShortDigest(d.digest), "children", len(j.heldBy))
		case parentHasMoved || withdrawn && len(j.Children) > 0:
			d.warn("a workflow cannot move to the deployed version, so it keeps its own, while its parent or a running child may have moved",
				"version", model.ShortDigest(d.digest))
		}
		j.mismatch = current
	}
	return nil
}

// mayMoveTo reports whether a version would have started the workflow, replays its journal, and would have started its children.
// A retry asks for the deployed code whatever the job's input, but must not take other jobs along.
func (d *delivery) mayMoveTo(ctx context.Context, digest string) (bool, error) {
	j, isRetried := d.journal, d.Unit.Messages[0].ResubmitCount > 0
	if j.heldBy = nil; !isRetried {
		if isStarted, err := d.wouldBeStartedBy(ctx, digest); !isStarted {
			return false, err
		}
	}
	changed, mismatch := replayStarts(j.Journal, d.Queue, func(call *Call) model.Settlement {
		s, _ := d.Code.Run(ctx, digest, call)
		return s
	})
	if mismatch != nil {
		return false, nil
	}
	if j.heldBy = changed; len(changed) == 0 || !isRetried {
		return len(changed) == 0, nil
	}
	follows, err := d.wouldAnyFollow(ctx, changed)
	return !follows, err
}

// wouldBeStartedBy is Target.WouldStart for the delivery's job and the deployed version.
func (d *delivery) wouldBeStartedBy(ctx context.Context, current string) (bool, error) {
	m := &d.Unit.Messages[0]
	store := d.engine.Store
	code, canReplay := d.Code.(Replayer)
	if !canReplay {
		return parentVersionOf(m) == "", nil
	}
	job, err := store.Job(ctx, d.Queue, m.MessageID, d.job) // a delivery does not tell of a parent that has ended
	if err != nil {
		return false, unlessUnreadable(err)
	}
	target := Target{Store: store, Queue: d.Queue, Digest: current, Parents: &d.engine.parents, Run: code.Replay}
	return target.WouldStart(ctx, &job)
}

// wouldAnyFollow reports whether the child of one of these commands has yet to run, and has no version of its own.
func (d *delivery) wouldAnyFollow(ctx context.Context, commands []int) (bool, error) {
	for _, n := range slices.Backward(commands) { // the last is the likeliest to be waiting
		child, err := d.engine.Store.Job(ctx, d.Queue, d.journal.ChildID(n), "")
		switch {
		case errors.Is(err, broker.ErrUnknownJob):
			if !d.wasEvicted(n) {
				return true, nil
			}
		case err != nil:
			return true, err
		case child.Version == "" && !child.Status.Done():
			return true, nil
		}
	}
	return false, nil
}

// wasEvicted tells whether the child of command n has no record because it has ended, and not because its start is still to come.
func (d *delivery) wasEvicted(n int) bool {
	id := d.journal.ChildID(n)
	return slices.ContainsFunc(d.mail, func(m model.JobMail) bool { return m.ID == id && m.Kind != model.MailRejected })
}
