package cases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/workflow"
	"parley/internal/workflow/journal"
)

// maxDeliveries ends a step of a case whose workflow never waits.
const maxDeliveries = 1000

// workflowJob runs the one workflow of a case on an embedded broker. Each delivery has a new engine and a new instance with other random numbers, so
// the function is replayed from its start every time.
type workflowJob struct {
	world  *world
	plugin *guest.Plugin
	seed   uint64
	mocks  []Mock
	run    func(context.Context, *host.Invocation) (host.Result, error) // in the current step of the case

	onlyJobs  bool // the case says jobs: true
	isTestRun bool // nothing is retried, since its calls may be real, and its children never end

	broker   *jobBroker     // nil until a handler turns out to be a workflow
	message  broker.Message // as the case states it
	children map[string]Mock
	expiries map[string]time.Time // of its dialogs

	last          *model.JournalCommit // nil before the first commit
	journal       *journal.Journal     // as of the last commit
	job           broker.Job
	postponements int               // since the last commit
	stopped       *model.Settlement // why the job gets no further delivery

	ran host.Result // what the current step of the case has logged and committed
	err error       // of the plugin's runner
}

func (j *workflowJob) close() {
	if j.broker != nil {
		j.broker.close()
	}
}

// takes reports whether s concerns a job. A plugin with workflows may also have handlers for batches, sessions and dialogs.
func (j *workflowJob) takes(s *Step) bool {
	if j.onlyJobs || j.broker != nil || s.forWorkflow() {
		return true
	}
	if len(s.Messages) != 1 {
		return false
	}
	m := &s.Messages[0]
	return m.ConversationHandle == "" && cmp.Or(m.SessionID, m.MessageID) == m.MessageID
}

// play does what a step of the case says, and runs the workflow until it waits or ends.
func (j *workflowJob) play(ctx context.Context, s *Step) (Want, error) {
	j.ran = host.Result{}
	starts := len(s.Messages) > 0
	if starts == (j.broker != nil) || s.Timer != "" {
		return Want{}, errors.New("the first step of a workflow's case starts it with one message; the others have a signal, reply, cancel or only after")
	}
	var err error
	if starts {
		var plain *host.Result
		if plain, err = j.start(ctx, s); plain != nil {
			return j.endPlainJob(plain)
		}
	} else {
		j.world.refuse = s.Refuse
		if err = j.runUntil(ctx, j.world.now.Add(time.Duration(s.After)), false); err == nil {
			err = j.sendEvent(ctx, s)
		}
	}
	if err == nil {
		err = j.runUntil(ctx, j.world.now, !j.isTestRun)
	}
	return j.describe(), err
}

// start makes the first attempt, and returns its result if the handler is no workflow. Only a workflow needs the broker.
func (j *workflowJob) start(ctx context.Context, step *Step) (plain *host.Result, err error) {
	if err := j.world.begin(step, true); err != nil {
		return nil, err
	}
	j.message, j.children, j.expiries = j.world.unit.Messages[0], map[string]Mock{}, map[string]time.Time{}
	s, isWorkflow, err := j.attempt(ctx, j.message)
	if !isWorkflow {
		return &host.Result{Settlement: s, Logs: j.ran.Logs, Spans: j.ran.Spans, Attributes: j.ran.Attributes, Fault: j.ran.Fault}, nil
	}
	if err != nil {
		return nil, err
	}
	failures := min(j.message.DeliveryCount, broker.DefaultMaxDelivery-1)
	if j.broker, s.Unit, err = openJobBroker(ctx, j.world.now, failures); err != nil {
		return nil, err
	}
	return nil, j.settle(ctx, s)
}

func (j *workflowJob) hasEnded() bool { return j.job.Status.Done() && !j.job.DeadLettered }

// sendEvent sends the signal, reply or cancel of a step, if it has one.
func (j *workflowJob) sendEvent(ctx context.Context, s *Step) (err error) {
	switch b := j.broker.broker; {
	case s.Signal == nil && s.Reply == nil && !bool(s.Cancel):
	case j.hasEnded():
		err = fmt.Errorf("the workflow has already ended as %s", j.job.Status)
	case s.Reply != nil:
		err = j.sendReply(ctx, s.Reply)
	case s.Signal != nil:
		j.job, err = b.SignalJob(ctx, workflowQueue, workflowID, "", broker.JobSignal{Name: s.Signal.Name, Body: []byte(s.Signal.Body)})
	default:
		j.stopped, j.postponements = nil, 0
		j.job, err = b.CancelJob(ctx, workflowQueue, workflowID, "")
	}
	return err
}

// endPlainJob describes the one attempt of a handler that is no workflow. The next step can start another job.
func (j *workflowJob) endPlainJob(plain *host.Result) (Want, error) {
	got := j.world.settle(plain)
	if got.Outcome != Committed {
		return got, j.err
	}
	if len(j.mocks) > 0 {
		return got, fmt.Errorf("the handler of the message type %s is no workflow, so the case can have no mocks", j.message.Type)
	}
	got.Status = string(broker.JobCompleted)
	for _, e := range plain.Settlement.Effects {
		if e.Kind == model.EffectDeadLetter || e.Kind == model.EffectDefer {
			got.Status = ""
		}
	}
	return got, j.err
}

// runUntil jumps the clock from one deadline to the next. With awaitsRetries it goes past end for as long as a step is in backoff.
func (j *workflowJob) runUntil(ctx context.Context, end time.Time, awaitsRetries bool) error {
	for n := 0; j.stopped == nil && !j.hasEnded(); n++ {
		if n == 2*maxDeliveries { // twice, because each delivery may need a clock jump first
			return fmt.Errorf("the workflow is still busy after %d deliveries; give it a smaller input or less time", maxDeliveries)
		}
		unit, err := j.broker.next(ctx, j.broker.workflow)
		if unit != nil {
			err = j.deliver(ctx, unit)
		} else if err == nil {
			j.job, err = j.broker.job(ctx)
		}
		hasExpired := false
		if unit == nil && err == nil {
			hasExpired, err = j.expireDialog(ctx, end)
		}
		if err != nil {
			return err
		}
		if unit == nil && !hasExpired && !j.jumpToDeadline(end, awaitsRetries) {
			break
		}
	}
	j.advance(end)
	return nil
}

// jumpToDeadline moves the clock to the waiting job's deadline if runUntil should reach it, and reports whether it did.
func (j *workflowJob) jumpToDeadline(end time.Time, awaitsRetries bool) bool {
	due := j.job.DueAt
	isInBackoff := j.job.Status == broker.JobRetrying || j.hasEntry(broker.JobRetrying)
	isInReach := !due.After(end) || awaitsRetries && isInBackoff
	if due.IsZero() || !isInReach {
		return false
	}
	j.advance(due)
	return true
}

// advance moves the clock, but never back.
func (j *workflowJob) advance(to time.Time) {
	if to.After(j.world.now) {
		j.world.now = to.In(j.world.now.Location())
	}
	if j.broker != nil {
		j.broker.setClock(j.world.now)
	}
}

// deliver shows the handler the case's message, with the broker's counts and journal.
func (j *workflowJob) deliver(ctx context.Context, unit *model.Unit) error {
	m, delivered := j.message, &unit.Messages[0]
	m.DeliveryCount, m.Journal = delivered.DeliveryCount, delivered.Journal
	if m.Journal != nil {
		m.Body = nil
	}
	if j.postponements > 0 { // they lengthen the next backoff
		m.Properties = map[string]string{model.PropertyPostponements: strconv.Itoa(j.postponements)}
		maps.Copy(m.Properties, j.message.Properties)
	}
	s, _, err := j.attempt(ctx, m)
	if err != nil {
		return err
	}
	s.Unit = unit
	return j.settle(ctx, s)
}

func (j *workflowJob) attempt(ctx context.Context, m broker.Message) (s model.Settlement, isWorkflow bool, err error) {
	w := j.world
	w.unit = &model.Unit{Group: w.unit.Group, Messages: []broker.Message{m}, State: w.states[w.unit.Group]}
	engine := workflow.Engine{Store: j.store(), Test: &workflow.Test{Mock: j.mockStep, Slept: func(d time.Duration) { j.advance(w.now.Add(d)) }}}
	s, report, err := engine.Deliver(ctx, workflow.Delivery{
		Queue: w.queue, Unit: w.unit, Code: j, Now: func() time.Time { return w.now },
		Check: func(ctx context.Context, e *model.Effect) error { return w.CheckEffect(ctx, w.unit, e) },
	})
	return s, report != nil, errors.Join(j.err, err)
}

func (j *workflowJob) settle(ctx context.Context, s model.Settlement) error {
	if s.Verdict == model.VerdictCommit {
		return j.commit(ctx, s)
	}
	if s.Verdict == model.VerdictPostpone {
		j.postponements++
	}
	consequence, err := settle(ctx, j.broker.workflow, j.withoutIdleBackoff(s))
	if err == nil {
		j.job, err = j.broker.job(ctx)
	}
	switch isRetried := s.Verdict == model.VerdictRollback || s.Verdict == model.VerdictPostpone; {
	case isRetried && consequence == model.DeadLettered:
		j.stopped = &model.Settlement{Verdict: model.VerdictDeadLetter, Reason: j.job.Reason, Description: s.FailReason + ": " + s.FailText}
	case !isRetried, j.isTestRun, j.postponements >= broker.DefaultMaxDelivery:
		j.stopped = &s
	}
	return err
}

// withoutIdleBackoff skips a backoff that the program has not asked for, unless a sleep, signal or child could end during it. Nothing has jitter.
func (j *workflowJob) withoutIdleBackoff(s model.Settlement) model.Settlement {
	isRacing := j.hasEntry(broker.JobWaiting)
	switch {
	case s.Verdict == model.VerdictRollback && s.Pause < 0 && !isRacing:
		s.Pause = 0
	case s.Verdict == model.VerdictPostpone && s.Pause <= 0 && !isRacing:
		s.Verdict = model.VerdictRelease
	case s.Verdict == model.VerdictPostpone:
		s.Pause = s.PostponePause(0)
	}
	return s
}

// commit gives the broker the effects on the job and its children. The others belong to the case.
func (j *workflowJob) commit(ctx context.Context, s model.Settlement) error {
	j.world.commit(model.Settlement{Unit: j.world.unit, Effects: s.Effects})
	j.postponements, j.message.SequenceNumber = 0, j.message.SequenceNumber+1
	var own, requests []model.Effect
	for _, e := range s.Effects {
		switch e.Kind {
		case model.EffectJournal:
			j.last = e.Journal
		case model.EffectChild:
			e.From, e.Queue = workflowQueue, childQueue
			requests = append(requests, e)
		case model.EffectDeadLetter:
			j.stopped = &model.Settlement{Verdict: model.VerdictDeadLetter, Reason: e.Reason, Description: e.Text}
		default:
			j.ran.Settlement.Effects = append(j.ran.Settlement.Effects, j.noteDialogCall(e))
			continue
		}
		own = append(own, e)
	}
	s.Effects = own
	_, err := settle(ctx, j.broker.workflow, s)
	if err == nil {
		j.journal, err = journal.Read(ctx, j.store(), workflowQueue, j.message.MessageID, j.broker.uid)
	}
	if err == nil && len(requests) > 0 {
		if err = j.mockChildren(requests, j.timeline()); err == nil {
			err = j.runChildren(ctx)
		}
	}
	if err != nil {
		return err
	}
	if j.last.Outcome == broker.JobCompleted || j.last.Outcome == broker.JobFailed {
		j.replayEnd(ctx)
	}
	j.job, err = j.broker.job(ctx)
	return errors.Join(j.err, err)
}

// replayEnd checks the end of the function, which no later delivery replays.
func (j *workflowJob) replayEnd(ctx context.Context) {
	err := workflow.Replay(j.journal, &workflow.Test{}, func(call *workflow.Call) model.Settlement {
		logs, spans, attributes := j.ran.Logs, j.ran.Spans, j.ran.Attributes
		replayed, _ := j.Run(ctx, "", call)
		j.ran.Logs, j.ran.Spans, j.ran.Attributes = logs, spans, attributes
		return replayed
	})
	if err != nil {
		reason, text := workflow.ReasonOf(err)
		j.stopped = &model.Settlement{Verdict: model.VerdictDeadLetter, Reason: reason, Description: text}
	}
}

// Run implements workflow.Code.
func (j *workflowJob) Run(ctx context.Context, _ string, call *workflow.Call) (model.Settlement, string) {
	j.seed++
	j.plugin.Reseed(j.seed)
	inv := j.world.invocation()
	inv.Workflow = call
	ran, err := j.run(ctx, inv)
	j.ran.Logs, j.ran.Fault, j.err = append(j.ran.Logs, ran.Logs...), ran.Fault, errors.Join(j.err, err, ctx.Err())
	appendTelemetry(&j.ran, &ran)
	return ran.Settlement, j.plugin.Digest()
}

// Current implements workflow.Code. A case has one version.
func (*workflowJob) Current(pinned string) (digest string, withdrawn bool) { return pinned, false }

// Hold implements workflow.Code.
func (*workflowJob) Hold(context.Context, string) error { return nil }

func (j *workflowJob) status() *broker.Job {
	switch {
	case j.stopped == nil:
		return &j.job
	case j.stopped.Verdict == model.VerdictDeadLetter:
		return &broker.Job{Status: broker.JobFailed, DeadLettered: true}
	}
	return &broker.Job{Status: broker.JobRetrying}
}

func (j *workflowJob) timeline() []api.JobStep {
	if j.journal == nil {
		return nil
	}
	return j.journal.Timeline(j.status())
}

// hasEntry reports whether the timeline has an entry with that status.
func (j *workflowJob) hasEntry(status broker.JobStatus) bool {
	return slices.ContainsFunc(j.timeline(), func(s api.JobStep) bool { return s.Status == string(status) })
}

func (j *workflowJob) describe() Want {
	if j.stopped != nil {
		j.ran.Settlement = *j.stopped
	}
	got := WantOf(&j.ran)
	got.setTelemetry(&j.ran)
	got.Status = string(j.status().Status)
	for _, step := range j.timeline() {
		got.Timeline = append(got.Timeline, strings.Join(strings.Fields(step.Kind+" "+step.Name+" "+step.Status), " "))
	}
	switch {
	case j.last == nil || j.stopped != nil:
	case j.last.Outcome == broker.JobFailed:
		got.LastError = string(j.last.Result)
	default:
		got.Result, got.WaitsFor = string(j.last.Result), j.last.WaitsFor
	}
	return got
}
