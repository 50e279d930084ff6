package workflow

import (
	"context"

	"parley/broker"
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

// firstVersion chooses the version of a job without a journal. With "", the plugin chooses as for any message.
func (d *delivery) firstVersion() string {
	m := &d.Unit.Messages[0]
	inherited := parentVersionOf(m)
	if inherited == "" {
		return ""
	}
	current, withdrawn := d.Code.Current(inherited)
	if isRetried := m.ResubmitCount > 0; isRetried || withdrawn && !m.ParentKeepsVersion {
		return current
	}
	return inherited
}

// tryCurrentVersion moves a job to the deployed version if it has a cause to, and its journal replays there.
func (d *delivery) tryCurrentVersion(ctx context.Context) {
	m := &d.Unit.Messages[0]
	current, withdrawn := d.Code.Current(d.digest)
	if current == d.digest {
		return
	}
	asked := d.head.Upgrade || m.ResubmitCount > 0
	parentHasMoved := parentVersionOf(m) == current
	parentStays := m.ParentKeepsVersion && m.ParentVersion == d.digest
	isPushed := parentHasMoved || withdrawn && !parentStays
	if asked || isPushed && d.journal.mismatch != current {
		if d.replaysOn(ctx, current) {
			d.digest = current
			return
		}
		d.journal.mismatch = current
		if parentHasMoved || withdrawn && len(d.journal.Children) > 0 {
			d.warn("a workflow does not replay on the deployed version, so it keeps its own, while its parent or a running child may have moved",
				"version", broker.ShortDigest(d.digest))
		}
	}
	if withdrawn {
		d.position.KeptVersion = broker.ShortDigest(d.digest)
	}
}

func (d *delivery) replaysOn(ctx context.Context, digest string) bool {
	return Replay(d.journal.Journal, nil, func(call *Call) broker.Settlement {
		s, _ := d.Code.Run(ctx, digest, call)
		return s
	}) == nil
}
