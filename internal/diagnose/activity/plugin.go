package activity

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/text/logline"
	"parley/internal/workflow"
)

// Bounds of the lines that wait for the writer.
const (
	maxPendingLineBytes = 512 << 10
	lineOverhead        = 256
)

// plugin is the host.Recorder of one plugin.
type plugin struct {
	recorder    *Recorder
	name, queue string
	written     written // belongs to the writer
	usage       usage

	mu      sync.Mutex // guards the fields below
	queued  bool       // the writer knows that something is pending
	pending pending
	budget  failureBudget

	paces                     map[string]*pace // by message type; there are at most maxTypes and otherType
	slowBudget, sampledBudget byteBudget
	lastSlow                  time.Duration // of the latest slow attempt that was kept
}

// pending is what happened since the writer last came.
type pending struct {
	stats         Stats    // without Versions and Types
	tallies       []*tally // by digest
	types         []*tally
	waits         *bucketCounts // nil without any
	attempts      []keptAttempt
	attemptBytes  int
	lines         []StoredLine
	listedBatches map[api.AttemptRef]*struct{} // those that one of lines lists
	lineBytes     int
	failures      []failure
	failureBytes  int
}

// tally is a Version that is quick to update.
type tally struct {
	name string
	Version
	durations bucketCounts
}

// lock takes mu for a change of pending.
func (p *plugin) lock() {
	p.mu.Lock()
	if !p.queued {
		p.queued = true
		p.recorder.enqueue(p)
	}
}

// requeue has the writer come back in its next round.
func (p *plugin) requeue() {
	p.lock()
	p.mu.Unlock()
}

func (p *plugin) take() pending {
	p.mu.Lock()
	defer p.mu.Unlock()
	taken := p.pending
	p.pending, p.queued = pending{}, false
	return taken
}

func tallyIn(all *[]*tally, name string) *tally {
	for _, t := range *all {
		if t.name == name {
			return t
		}
	}
	*all = append(*all, &tally{name: strings.Clone(name)})
	return (*all)[len(*all)-1]
}

// paceOf returns the name under which a message type counts, and its pace.
func (p *plugin) paceOf(messageType string) (string, *pace) {
	if known := p.paces[messageType]; known != nil {
		return messageType, known
	}
	if len(p.paces) >= maxTypes {
		messageType = otherType
	}
	return messageType, entry(&p.paces, strings.Clone(messageType))
}

// countMessages calls count for each message of inv, with the tally of its version and with that of its type. It appends those tallies to all.
func (p *plugin) countMessages(inv *host.Invocation, all []*tally, count func(t *tally, index int)) []*tally {
	ofVersion, messages := tallyIn(&p.pending.tallies, inv.Digest), inv.Unit.Messages
	all = append(all, ofVersion)
	var ofType *tally
	for i := range messages {
		if i == 0 || messages[i].Type != messages[i-1].Type {
			name, _ := p.paceOf(cmp.Or(messages[i].Type, broker.TypeDefault))
			ofType = tallyIn(&p.pending.types, name)
		}
		if !slices.Contains(all, ofType) {
			all = append(all, ofType)
		}
		count(ofVersion, i)
		count(ofType, i)
	}
	return all
}

// Ended implements host.Recorder.
func (p *plugin) Ended(inv *host.Invocation, res *host.Result) {
	s := &res.Settlement
	if s.Verdict == model.VerdictRelease {
		if res.Fault != nil { // no attempt of the handler, but its output says why the plugin does not start
			p.failed(inv, res, "PluginFault", res.Fault.Error())
		}
		return
	}
	failed := s.Verdict == model.VerdictRollback || model.FailsMessage(s)
	p.usage.addAttempt(res, failed)
	u := &res.Usage
	used := Peaks{
		limitTime: int64(res.Elapsed), limitMemory: u.Memory, limitFuel: int64(res.Fuel), limitHostCalls: int64(u.HostCalls),
		limitEffects: int64(u.Effects), limitEffectBytes: int64(u.EffectBytes), limitOutput: int64(u.Output), limitReply: int64(u.Reply),
		limitHTTPCalls: int64(len(res.Calls)), limitHTTPOpen: int64(u.HTTPOpen), limitHTTPRequest: int64(u.HTTPRequest), limitHTTPResponse: int64(u.HTTPResponse),
		limitTmpBytes: u.TmpBytes, limitTmpFiles: int64(u.TmpFiles),
	}
	p.lock()
	own := model.OwnFailures(s)
	for _, t := range p.countMessages(inv, make([]*tally, 0, 2), func(t *tally, index int) {
		t.Messages++
		if s.Verdict == model.VerdictPostpone {
			t.Postponed++
		} else if failed && (s.Verdict != model.VerdictCommit || own[index] != nil) {
			t.Failed++
		}
	}) {
		t.Attempts++
		if res.Elapsed > 0 { // else the handler did not run
			t.durations[bucketOf(res.Elapsed)]++
		}
	}
	_, pace := p.paceOf(typeOf(inv.Unit))
	isSlow := res.Elapsed > 0 && pace.isSlow(res.Elapsed, s.Verdict == model.VerdictCommit)
	p.pending.stats.Peaks.raise(&used)
	p.pending.addWaits(inv.Unit, inv.Start)
	for i := range res.Calls {
		p.pending.stats.called(&res.Calls[i])
	}
	p.mu.Unlock()
	reason, text := failureOf(inv, res)
	switch isRepeat := inv.Attempt > 1 || res.CircuitOpen; {
	case s.Verdict == model.VerdictPostpone && isRepeat: // an outage postpones each message many times, which would evict the other failures
	case s.Verdict == model.VerdictCommit && failed:
		p.keepOwnFailures(inv, res, own)
	case s.Verdict != model.VerdictCommit || reason != "":
		p.failed(inv, res, reason, text)
	}
	if isSlow || s.Verdict == model.VerdictCommit && !failed && reason == "" {
		p.keepAttempt(inv, res, isSlow, reason, text)
	}
}

// failureOf says why an attempt has failed as a whole. A commit has if it fails its only message or a workflow, or counts against a canary.
func failureOf(inv *host.Invocation, res *host.Result) (reason, text string) {
	var farFailure string
	if res.Settlement.Trial {
		_, farFailure = workflow.FarFailure(inv.Unit)
	}
	switch s := &res.Settlement; {
	case s.Verdict == model.VerdictDeadLetter:
		return cmp.Or(s.Reason, model.OutcomeDeadLettered), s.Description
	case s.Verdict != model.VerdictCommit:
		return s.FailReason, s.FailText
	case len(inv.Unit.Messages) == 1 && model.OwnFailures(s)[0] != nil:
		return ownFailure(model.OwnFailures(s)[0])
	case res.Workflow != nil && res.Workflow.Outcome == broker.JobFailed:
		return model.ReasonWorkflowFailed, res.Workflow.Error
	case res.Workflow != nil && res.Workflow.BlockedRequest != "":
		return model.ReasonRemoteUnavailable, res.Workflow.BlockedRequest
	case farFailure != "":
		return model.ReasonHandlerError, farFailure
	case s.Trial && model.DialogError(s) != nil:
		end := model.DialogError(s)
		return model.ReasonHandlerError, fmt.Sprintf("the canary ended a conversation with error %d: %s", end.Code, end.Text)
	}
	return "", ""
}

// JobFailed counts a job that has ended as failed, or was dead-lettered.
func (p *plugin) JobFailed(u *model.Unit, digest string) {
	p.lock()
	defer p.mu.Unlock()
	messageType, _ := p.paceOf(typeOf(u))
	tallyIn(&p.pending.tallies, digest).FailedJobs++
	tallyIn(&p.pending.types, messageType).FailedJobs++
}

// circuitOpen is the ErrorType of a call that a circuit breaker kept from being sent.
const circuitOpen = "circuit_open"

func (s *Stats) called(c *model.HTTPCall) {
	if c.ErrorType == circuitOpen {
		return
	}
	d, took := s.destination(originOf(c)), c.End.Sub(c.Start)
	d.Calls++
	d.Took += took
	if c.Status == 0 || c.Status >= http.StatusBadRequest {
		d.Failed++
	}
	s.Peaks[limitHTTPTime] = max(s.Peaks[limitHTTPTime], int64(cmp.Or(c.Timed, took)))
}

// Refused implements host.Recorder.
func (p *plugin) Refused(inv *host.Invocation, res *host.Result, why error) {
	own := model.OwnFailures(&res.Settlement)
	if res.Settlement.Verdict == model.VerdictCommit && !model.FailsMessage(&res.Settlement) { // else Ended has counted it
		p.usage.failed.Add(1)
		p.usage.list()
	}
	p.lock()
	p.countMessages(inv, nil, func(t *tally, index int) {
		if own[index] == nil { // else Ended has counted it
			t.Failed++
		}
	})
	p.mu.Unlock()
	p.failed(inv, res, res.Settlement.ReasonFor(model.Refused), fmt.Sprint(why))
}

// Logged implements host.Recorder.
func (p *plugin) Logged(inv *host.Invocation, line model.LogLine) {
	if p.recorder.opt.Storage == 0 {
		return
	}
	l := api.PluginLogLine{OutputLine: outputLine(&line, line.Text), AttemptRef: p.ref(inv)}
	p.lock()
	defer p.mu.Unlock()
	p.pending.addLine(l, inv.Unit.Messages)
}

// addLine adds a line that belongs to each of messages.
func (p *pending) addLine(line api.PluginLogLine, messages []broker.Message) {
	l := StoredLine{PluginLogLine: line}
	if len(messages) > 1 {
		l.BatchSize = len(messages)
		if p.listedBatches[line.AttemptRef] == nil {
			l.Batch = hashIDs(messages)
		}
	}
	size := len(l.Text) + len(l.Batch) + lineOverhead
	if p.lineBytes+size > maxPendingLineBytes {
		p.stats.DroppedLines++
		return
	}
	p.lines, p.lineBytes = append(p.lines, l), p.lineBytes+size
	if l.Batch != nil {
		entry(&p.listedBatches, line.AttemptRef)
	}
}

// Dropped implements host.Recorder.
func (p *plugin) Dropped(lines int) {
	p.lock()
	defer p.mu.Unlock()
	p.pending.stats.DroppedLines += int64(lines)
}

// ref names the attempt as its span and the host's log do.
func (p *plugin) ref(inv *host.Invocation) api.AttemptRef { return p.refTo(inv.Unit.Messages, inv) }

func (p *plugin) refTo(messages []broker.Message, inv *host.Invocation) api.AttemptRef {
	lead := slices.MaxFunc(messages, func(a, b broker.Message) int { return a.DeliveryCount - b.DeliveryCount })
	ref := api.AttemptRef{
		Host: p.recorder.opt.Host, Queue: p.queue, MessageID: strings.Clone(lead.MessageID), SequenceNumber: lead.SequenceNumber, Attempt: inv.Attempt, SHA256: inv.Digest,
	}
	if parts := strings.Split(inv.Traceparent(), "-"); len(parts) == 4 {
		ref.TraceID = parts[1]
	}
	return ref
}

// outputLine copies text, which may be a small part of a large string.
func outputLine(line *model.LogLine, text string) api.OutputLine {
	const lowest, step = -4, 4 // slog's numbers
	levels, stated := api.LogLevels(), logline.Parse(line.Level, text).Level
	level := levels[min(max(int(stated)-lowest, 0)/step, len(levels)-1)]
	return api.OutputLine{Time: api.Time(line.Time), Level: level, Stream: line.Stream, Text: strings.Clone(text)}
}

// hostLine is a line that the host adds to a plugin's log.
func hostLine(level, text string, ref api.AttemptRef) api.PluginLogLine {
	return api.PluginLogLine{OutputLine: api.OutputLine{Time: api.Time(time.Now()), Level: level, Stream: "host", Text: text}, AttemptRef: ref}
}
