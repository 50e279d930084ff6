package workflow

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// A canary's trial counts each job once, by its latest standing. A workflow's position records that standing, so the host that changes it can
// take back what another has counted. Only workflows that began during the trial count, so that both versions have jobs of the same age.

// Standing is what a job says about its version. Its numbers are stored.
type Standing int

// The standings of a job.
const (
	Undecided Standing = iota // it runs, or will soon go on
	Succeeded
	Waiting  // a success so far, since it may outlast the trial
	Retrying // a failure so far
	Failed
)

// longWait is the age that a workflow must have at its next deadline to be Waiting. It is half of the default timeout of a trial.
const longWait = 5 * time.Minute

// maxSampledChildren bounds the descendants that are read for the standing of a parent.
const maxSampledChildren = 8

// Trial judges the jobs of a canary and of the stable version.
type Trial struct {
	Number int64     // as model.Deployment.Trial
	Canary string    // its digest
	Began  time.Time // by the broker's clock
	// Count adds to the tally of a version, and to the number of its jobs that are Waiting. Each change may be negative.
	Count func(digest string, change model.Tally, waiting int64)
	// Pause is told of a service whose queue a request of the canary has turned OFF.
	Pause func(service string)
}

func (s Standing) counts() (tally model.Tally, waiting int64) {
	switch s {
	case Undecided:
		return model.Tally{}, 0
	case Succeeded:
		return model.Tally{Units: 1}, 0
	case Waiting:
		return model.Tally{Units: 1}, 1
	}
	return model.Tally{Units: 1, Failed: 1}, 0
}

// Move counts that one job of a version has changed its standing.
func (t *Trial) Move(digest string, from, to Standing) {
	before, wasWaiting := from.counts()
	after, waiting := to.counts()
	t.Count(digest, after.Less(before), waiting-wasWaiting)
}

// markPrefix has the version, so that a job which moves stops counting.
func (t *Trial) markPrefix(digest string) string { return fmt.Sprintf("%dx%.8sx", t.Number, digest) }

// committedStanding is that of the job's last commit. A child that shares its parent's version counts only through its parent.
func (t *Trial) committedStanding(m *broker.Message, digest string) (standing Standing, counts bool) {
	if m.Journal == nil {
		return Undecided, parentVersionOf(m) == "" && !isRetry(m)
	}
	digit, isMarked := strings.CutPrefix(journal.ParsePosition(m.Journal.Position).TrialMark, t.markPrefix(digest))
	number, _ := strconv.Atoi(digit)
	standing = Standing(number)
	isFinal := standing == Succeeded || standing == Failed || m.ResubmitCount > 0 || m.Journal.Cancel != broker.NotCancelled
	return standing, isMarked && !isFinal
}

func isRetry(m *broker.Message) bool { return m.DeliveryCount+model.Postponements(m) > 0 }

func areAllCrashes(attempts []broker.Attempt) bool {
	isOwnFailure := func(a broker.Attempt) bool {
		return a.Outcome != model.ReasonHostCrash && a.Outcome != model.ReasonLeaseLost
	}
	return len(attempts) > 0 && !slices.ContainsFunc(attempts, isOwnFailure)
}

// Settled counts an attempt at a job by what the broker made of it. report is nil unless a workflow ran.
func (t *Trial) Settled(digest string, s *model.Settlement, consequence model.Consequence, report *Report) {
	m := &s.Unit.Messages[0]
	from, counts := t.committedStanding(m, digest)
	if !counts || consequence == model.Released || consequence == model.Lost {
		return
	}
	if hasOnlyCrashed := report != nil && report.hasOnlyCrashed; isRetry(m) && !hasOnlyCrashed {
		from = Retrying
	}
	switch {
	case consequence != model.Committed || model.Buries(s):
		t.Move(digest, from, Retrying)
	case report != nil:
		t.Move(digest, from, report.standing)
	case m.Journal == nil:
		t.Move(digest, from, Succeeded)
	}
}

// markStanding records the standing that the coming commit gives the workflow.
func (d *delivery) markStanding(ctx context.Context, behind bool) {
	if d.Trial == nil {
		d.trialMark = d.position.TrialMark // this host may still be loading the canary
		return
	}
	if _, counts := d.Trial.committedStanding(&d.Unit.Messages[0], d.digest); counts {
		d.report.standing = d.standing(ctx, behind)
		d.trialMark = d.Trial.markPrefix(d.digest) + strconv.Itoa(int(d.report.standing))
	}
}

func (d *delivery) standing(ctx context.Context, behind bool) Standing {
	j := d.journal
	isFailedChild := func(e journal.Entry) bool {
		return e.Kind == journal.KindRejected && j.Command(e.Command).Kind == journal.KindChild && journal.StatusOf(&e) == string(broker.JobFailed)
	}
	hasBusyChildren := len(j.Children) > 0 && d.now()-j.LastChildAt < minRepeat.Milliseconds()
	switch {
	case j.Ending() == journal.KindThrow || slices.ContainsFunc(j.Entries[j.Stored:], isFailedChild):
		return Failed
	case j.End != 0:
		return Succeeded
	case j.Retries.HasAside():
		return Retrying
	case behind || hasBusyChildren: // the repeat of its requests to them brings it back here
		return Undecided
	}
	budget := maxSampledChildren
	return d.restingStanding(ctx, j.Journal, &budget)
}

// restingStanding is Waiting if a workflow and its sampled descendants all wait for long.
func (d *delivery) restingStanding(ctx context.Context, j *journal.Journal, budget *int) Standing {
	deadline := j.NextDeadline(nil)
	goesOnSoon := deadline != 0 && deadline-d.report.Began.UnixMilli() < longWait.Milliseconds()
	if goesOnSoon || len(j.Steps) > 0 {
		return Undecided
	}
	if standing := d.requestsStanding(ctx, j); standing != Waiting {
		return standing
	}
	for _, n := range slices.Sorted(maps.Values(j.Children)) {
		if *budget--; *budget < 0 {
			break
		}
		if standing := d.childStanding(ctx, j.Command(n).Queue(), j.ChildID(n), budget); standing != Waiting {
			return standing
		}
	}
	return Waiting
}

func (d *delivery) childStanding(ctx context.Context, queue, id string, budget *int) Standing {
	store := d.engine.Store
	child, err := store.Job(ctx, queue, id, "")
	switch {
	case err != nil:
	case child.Status == broker.JobRetrying || child.Status == broker.JobFailed:
		return Retrying
	case child.Status == broker.JobWaiting:
		if history, err := journal.Read(ctx, store, queue, id, child.UID); err == nil {
			return d.restingStanding(ctx, history, budget)
		}
	}
	return Undecided
}
