package workflow

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// WorkerDigest stands for the version of a worker's code, which is not pinned. It is the SHA-256 of "worker".
const WorkerDigest = "87eba76e7f3164534045ba922e7770fb58bbd14ad732bbf5ba6f11cc56989e6e"

// Lease is a job's message under a worker's lock token.
type Lease struct {
	Namespace, Queue string
	Settings         *broker.QueueSettings
	Unit             *model.Unit
	Now              time.Time     // by the broker's clock; needed only for a job without a journal
	Age              time.Duration // of the lock
	Check            func(context.Context, *model.Effect) error
	Authorize        func(queue string) error // for a child, a send or a signal
}

// Round is what the broker is to do before the worker gets Task.
type Round struct {
	Task       Task
	Seal       *broker.JobAppend // to append first, so that readers learn if Redis has lost the end of a step's output
	Checkpoint []model.Effect    // to apply under the lock; nil: none
	Output     string            // what the checkpoint makes of the job's open output: "commit", "discard" or ""
	Settlement *model.Settlement // to end the lock with, after the checkpoint; nil: the worker keeps it
	Report     *Report

	nextHead *broker.JournalHead // see predictHead
}

// taskRound is a delivery while the host answers one request of its worker.
type taskRound struct {
	delivery
	Settings  *broker.QueueSettings
	age       time.Duration
	authorize func(queue string) error
	reply     *TaskReply

	behind    bool              // the function has not answered all outcomes
	hurried   int               // a step whose backoff is over early
	stepEnded bool              // the reply's result is accepted
	effects   []model.Effect    // of that step
	rollback  *model.Settlement // of that step, for the message if nothing else is to run
	ending    *model.Settlement // not a commit
}

func (e *Engine) newRound(l *Lease, reply *TaskReply) *taskRound {
	m := &l.Unit.Messages[0]
	t := &taskRound{Settings: l.Settings, age: l.Age, authorize: l.Authorize, reply: reply}
	t.engine, t.job, t.digest, t.report = e, m.JobUID, WorkerDigest, new(Report)
	switch t.head.Now = l.Now; {
	case m.Journal != nil:
		t.head = *m.Journal
	case l.Now.Before(m.EnqueuedAt): // as in readClock
		t.head.Now = m.EnqueuedAt
	}
	t.began = t.head.Now
	for _, sleep := range reply.Idle {
		journal.PutLazily(&t.idle, sleep, true)
	}
	t.Delivery = Delivery{Namespace: l.Namespace, Queue: l.Queue, Unit: l.Unit, Check: l.Check, Now: func() time.Time { return t.began }}
	return t
}

func (t *taskRound) message() *broker.Message { return &t.Unit.Messages[0] }

// Task begins a worker's delivery, in which at most parallel steps run at once.
func (e *Engine) Task(ctx context.Context, l Lease, parallel int) (Round, error) {
	t := e.newRound(&l, &TaskReply{Parallel: parallel})
	m := t.message()
	if m.Properties[model.PropertyRedisFull] != "" {
		return Round{Task: Task{Done: true}, Settlement: new(t.awaitRoom())}, nil
	}
	if m.Journal != nil {
		if err := t.load(ctx); err != nil {
			s, err := t.settleUnreadable(err)
			return Round{Task: Task{Done: true}, Settlement: &s, Report: t.report}, err
		}
	}
	if t.behind = t.position.Behind; t.journal == nil || t.hasEditedInput() {
		t.journal, t.behind = t.begin(ctx), true
	}
	j := t.journal
	if len(j.Commands) > 0 {
		t.reply.Stamp = stampText(j.Stamp)
	}
	gotResult := t.takeSuppliedResults() > 0
	t.behind = t.behind || gotResult
	t.resume(gotResult)
	if t.head.Cancel == broker.CancelAtOnce {
		t.behind = false // there is nothing to undo
	}
	t.addNews(0)
	if err := t.runDialogStep(ctx); err != nil {
		return Round{}, err
	}
	messageType := j.MessageType()
	round := t.finish(false)
	round.Task.ID, round.Task.UID, round.Task.Type = m.MessageID, m.JobUID, messageType
	return round, nil
}

// hasEditedInput reports whether the job's dead letter got a new body before its function had made a call.
func (t *taskRound) hasEditedInput() bool {
	body := t.message().Body
	return len(t.journal.Entries) == 1 && len(body) > 0 && !bytes.Equal(body, t.journal.Entries[0].Data)
}

// resume accounts for how the job's last delivery ended. gotResult says that an operator has retried it with the result of a step.
func (t *taskRound) resume(gotResult bool) {
	j, m := t.journal, t.message()
	parkedBy := j.ParkedBy()
	hasOtherCause := len(t.mail) > 0 || (j.Retries.InterruptAt != 0 && j.Retries.InterruptAt <= t.seen)
	switch {
	case gotResult && parkedBy != nil && parkedBy.ParkReason() == model.ReasonInvalidResult: // a parallel step needs its result too
	case m.ResubmitCount > 0 && m.DeliveryCount+model.Postponements(m) == 0:
		if j.Worker.MismatchSince = 0; len(j.Failures) > 0 {
			j.Add(journal.Entry{Kind: journal.KindRetried, At: t.now()})
		}
	case len(j.Worker.Running) > 0 && m.DeliveryCount > j.Worker.DeliveryCount:
		failure := TaskFailure{Kind: failedWithError, Reason: t.lastReason, Message: t.lastText}
		for _, n := range j.Worker.Running {
			if slices.Contains(j.WantedSteps(), n) { // the message has had its backoff
				t.recordFailure(&TaskResult{Call: n, Attempt: j.Failures[n].Tries + 1, Time: t.now(), Failure: &failure}, new(backoff))
			}
		}
	case j.Retries.Interruptible && !hasOtherCause: // as by job retry
		t.hurried, _ = j.FirstRetry()
	}
	j.Worker.Running, j.Retries, t.rollback = nil, journal.Retries{}, nil
}

// ErrStale rejects a reply to another than the latest task.
var ErrStale = broker.ErrJobStatus.With("the reply is stale, because the workflow has gone on; reply with only a stamp to catch up")

// Complete takes a worker's reply. After an error nothing is to change.
func (e *Engine) Complete(ctx context.Context, l Lease, reply *TaskReply) (Round, error) {
	t := e.newRound(&l, reply)
	if err := reply.check(); err != nil {
		return Round{}, err
	}
	if t.head.Digest != WorkerDigest {
		return Round{}, broker.ErrInvalid.With("the lock token is not that of a workflow task; settle its message instead")
	}
	if err := t.load(ctx); errors.Is(err, broker.ErrLockLost) {
		return Round{}, ErrStale
	} else if err != nil {
		return Round{}, err
	}
	j := t.journal
	interrupts := t.head.Cancel == broker.CancelAtOnce || (t.head.Cancel == broker.CancelAndUndo && j.End == 0)
	switch {
	case interrupts && len(j.Worker.Running) > 0:
		return Round{}, broker.ErrJobCancelled
	case reply.Stamp == stampText(j.Stamp):
	case reply.Result != nil || reply.Failure != nil || len(reply.Calls) > 0:
		t.keep()
		return Round{}, ErrStale
	default:
		defer t.keep()
		return Round{Task: t.task(journal.AtOnce)}, nil
	}
	err := t.takeReply(ctx)
	if broken, is := errors.AsType[*brokenRule](err); is {
		if reply.Result != nil || len(j.Worker.Running) > 0 { // the steps must commit first
			return Round{}, broker.ErrInvalid.With("%s", broken.text)
		}
		return Round{Task: Task{Time: t.now(), Done: true}, Settlement: new(t.deadLetter(broken))}, nil
	}
	if err == nil && reply.Failure == nil {
		err = t.runDialogStep(ctx)
	}
	if err != nil {
		return Round{}, err
	}
	return t.finish(t.yields()), nil
}

// addNews records the next of what has happened, unless the function has not answered the last. It reports whether there was any.
// before is the end of a step that goes ahead of later news, or 0.
func (t *taskRound) addNews(before int64) bool {
	j := t.journal
	if t.behind && j.End == 0 {
		t.mail = nil
		return false
	}
	children := j.AddSignals(t.mail)
	if t.head.Cancel != broker.NotCancelled && j.End == 0 {
		j.Add(journal.Entry{Kind: journal.KindCancel, At: t.now()})
	}
	if j.End != 0 {
		j.EndChildren(children)
		return false
	}
	wait, isDue := j.DueOutcome(t.seen, t.idle)
	if isDue = isDue && (before == 0 || wait.At < before); isDue {
		before = wait.At + 1
	}
	if later := slices.IndexFunc(children, func(e journal.Entry) bool { return before != 0 && e.At >= before }); later >= 0 {
		children = children[:later]
	}
	// A wait gets a round of its own, because the outcome before it may make it lose a race.
	if j.EndChildren(children); len(children) == 0 && isDue {
		wait.At = t.now()
		j.Add(wait)
	}
	isUnrecorded := func(m model.JobMail) bool { return broker.JobStatus(m.Kind).Done() && j.Children[m.ID] != 0 }
	if i := slices.IndexFunc(t.mail, isUnrecorded); i >= 0 {
		t.mail = t.mail[:i]
	}
	t.behind = isDue || len(children) > 0
	return t.behind
}
