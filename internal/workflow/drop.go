package workflow

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// A withdrawn version may have recorded calls that the stable one does not make. If those never completed, an operator can have them dropped.
// That request is mail, so the host still writes the journal, and a database gets its receipt.

// mailDrop is the kind of that mail, as job/job_drop.lua writes it.
const mailDrop = "drop"

// Drop is the plan to move a workflow without its last calls.
type Drop struct {
	Calls   []string // as in `step "screen"`
	Request string   // for its host
}

// dropRequest no longer matches once the job has made another call, or another version is deployed.
func dropRequest(j *journal.Journal, kept int, digest string) string {
	return fmt.Sprintf("%d %d %s %s", kept, len(j.Commands), j.Key(kept+1), digest)
}

// PlanDrop finds the fewest calls without which a workflow replays on the version. It is for one that does not replay as it is.
func (t *Target) PlanDrop(ctx context.Context, job *broker.Job, history *journal.Journal) (Drop, error) {
	if job.Cancelling {
		return Drop{}, errors.New("it is being cancelled, and needs the undo steps of its version")
	}
	fixed := max(history.FixedCommands(), StepWithoutResult(history, job)) // such a step has run
	if err := t.Replay(ctx, job, history.FirstCommands(fixed)); err != nil {
		return Drop{}, err
	}
	kept := fixed + sort.Search(len(history.Commands)-fixed, func(more int) bool {
		return t.Replay(ctx, job, history.FirstCommands(fixed+more+1)) != nil
	})
	var drop Drop
	for n := kept + 1; n <= len(history.Commands); n++ {
		drop.Calls = append(drop.Calls, history.Command(n).String())
	}
	if len(drop.Calls) > 0 {
		drop.Request = dropRequest(history, kept, t.Digest)
	}
	return drop, ctx.Err()
}

// dropRequestedCalls moves the workflow to the deployed version if its mail asks for that, and reports whether it did.
func (d *delivery) dropRequestedCalls(ctx context.Context) bool {
	j := d.journal
	for _, m := range d.mail {
		if m.Kind != mailDrop || d.head.Cancel != broker.NotCancelled {
			continue
		}
		var kept int
		_, _ = fmt.Sscan(string(m.Data), &kept) // the whole request is compared below
		current, _ := d.Code.Current(d.digest)
		isStillOpen := kept >= j.FixedCommands() && kept < len(j.Commands)
		if !isStillOpen || current == d.digest || string(m.Data) != dropRequest(j.Journal, kept, current) {
			continue
		}
		shorter := j.FirstCommands(kept)
		changed, mismatch := replayStarts(shorter, d.Queue, func(call *Call) model.Settlement {
			s, _ := d.Code.Run(ctx, current, call)
			return s
		})
		if mismatch != nil || len(changed) > 0 {
			d.warn("a workflow was not recovered, because it does not replay with this host's config; pass that to job upgrade with --config",
				"version", model.ShortDigest(d.digest))
			return false
		}
		d.journal, d.digest, d.hasDroppedCalls = newLiveJournal(shorter), current, true
		d.position.Sent = min(d.position.Sent, kept)
		d.mail = nil // the next delivery reads it, since signals may precede the request
		return true
	}
	return false
}
