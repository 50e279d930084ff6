package life

import "time"

// State is where a plugin is in its life.
type State string

// The states. A permanent plugin, which is one of the config file, never leaves.
const (
	Idle       State = ""           // it is not in the host's memory
	Queued     State = "queued"     // it waits for its turn, and for room
	Undeployed State = "undeployed" // it has no version to run
	Loading    State = "loading"    // its first version loads, and then its canary
	Running    State = "running"    // it receives, and may load another version meanwhile
	Failed     State = "failed"     // no version has started; it tries again after a backoff
	Leaving    State = "leaving"    // its last attempts end
)

const (
	// UnloadAfter is how long a version stays loaded without work.
	UnloadAfter = 2 * time.Minute

	provedStay = 5 * time.Second // of a plugin that was loaded only to try a deploy
	leastStay  = time.Second     // in which a plugin opens its first reader, and the heartbeat reports it

	firstBackoff, lastBackoff = time.Second, 30 * time.Second
	fetchBackoff              = 2 * time.Second // the most after a failure to fetch a module, which is cheap to repeat
)

// Role is what a version is loaded for.
type Role string

// The roles.
const (
	First  Role = "first" // the plugin runs no version, so this one may fall back to an earlier one
	Stable Role = "stable"
	Canary Role = "canary"
	Shadow Role = "shadow"
)

// Load is a version that is being fetched, compiled and started. The zero value is none.
type Load struct {
	Version
	Role       Role
	CompiledAt time.Time // zero until then
	isRetry    bool
}

// Status is what a host reports of a plugin.
type Status struct {
	State State
	Wants string // the digest that should be the stable version
	Outcome
}

// Outcome is what has come of a plugin's loads. A deploy waits for it to change.
type Outcome struct {
	Running, OnTrial string    // digests
	Rejected         string    // the digest of a deployed version that cannot run here
	Reason           string    // of the last failure, whether that is a rejection or not
	RetryAt          time.Time // zero: never
}

// Plugin is the lifecycle of one plugin. The zero value is Idle. It is not safe for concurrent use.
type Plugin struct {
	IsPermanent bool

	status  Status
	since   time.Time // in its state
	target  Deployed
	load    Load
	trial   Deployed // the target that began the running trial
	failure failure

	hasWork          bool
	usedAt, wantedAt time.Time
	hurriedAt        time.Time
	seen             Observed

	// Of the current Step.
	now     time.Time
	actions []Action
}

type failure struct {
	Version
	cause   Cause
	backoff time.Duration
}

// Step applies an event, and returns what to do, in order. It ignores an event that means nothing in the plugin's state.
func (p *Plugin) Step(now time.Time, e Event) []Action {
	p.now, p.actions = now, nil
	e.apply(p)
	return p.actions
}

// Status returns the plugin's status.
func (p *Plugin) Status() Status { return p.status }

// Load returns the load that is under way.
func (p *Plugin) Load() Load { return p.load }

func (p *Plugin) do(a Action) { p.actions = append(p.actions, a) }

// enter is the only way from one state to another.
func (p *Plugin) enter(next State) {
	if p.status.State == next {
		return
	}
	switch next {
	case Idle:
		p.do(Unload)
		if p.since.Sub(p.wantedAt) < leastStay && p.status.State == Leaving {
			p.do(Recheck)
		}
		*p = Plugin{now: p.now, actions: p.actions}
	case Running:
		p.do(Activate)
	case Leaving:
		p.cancelLoad()
		p.do(Pause)
	}
	p.status.State, p.since = next, p.now
}

func (e Wanted) apply(p *Plugin) {
	if p.status.State == Idle {
		p.enter(Queued)
	} else if !e.HasWork {
		p.wantedAt = p.now
	}
	p.hasWork = p.hasWork || e.HasWork
}

func (Admitted) apply(p *Plugin) {
	if p.status.State == Queued {
		p.usedAt = p.now
		p.enter(Loading)
		p.reconcile()
	}
}

func (Compiled) apply(p *Plugin) {
	if p.isCompiling() {
		p.load.CompiledAt = p.now
	}
}

func (Dismissed) apply(p *Plugin) {
	switch {
	case p.IsPermanent, p.status.State == Idle:
	case p.status.State == Queued:
		p.enter(Idle)
	default:
		p.enter(Leaving)
	}
}

func (Hurried) apply(p *Plugin) {
	p.hurriedAt = p.now
	p.do(EndBatchWait)
}

func (e Deployed) apply(p *Plugin) {
	if p.status.State == Idle || p.status.State == Leaving {
		return
	}
	p.target, p.status.Wants = e, e.Stable.Digest
	if p.status.State != Queued {
		p.reconcile()
	}
}

func (e Loaded) apply(p *Plugin) {
	load := p.load
	if load.Role == "" {
		return
	}
	if !load.isRetry || e.Started != "" {
		p.usedAt = p.now
	}
	p.load = Load{}
	switch {
	case e.Started == "":
	case load.Role == Canary || load.Role == Shadow:
		p.status.OnTrial, p.trial = e.Started, p.target
		p.do(StartTrial)
	default:
		p.status.Running = e.Started
		p.do(Install)
	}
	if e.Cause != "" && p.isTarget(load.Version) { // otherwise a signature has come meanwhile, and it gets another try
		p.fail(load.Version, e)
	} else {
		p.forgetFailure()
	}
	p.reconcile()
}

func (e Observed) apply(p *Plugin) {
	if p.IsPermanent || p.status.State == Idle || p.status.State == Queued {
		return
	}
	if e.IsRunning || e.IsGathering || e.Units != p.seen.Units || e.Denials != p.seen.Denials || p.isTrying() {
		p.usedAt = p.now
	}
	p.seen = e
	stay := UnloadAfter
	if !p.hasWork && e.Units == 0 {
		stay = provedStay
	}
	if p.status.State == Leaving && e.IsDrained {
		p.enter(Idle)
	} else if p.now.Sub(p.usedAt) > stay {
		p.enter(Leaving)
	}
}

// isTarget reports whether the target names the module of v, with the same signatures.
func (p *Plugin) isTarget(v Version) bool {
	stable, trial := p.target.Stable, p.target.Trial
	return v.Digest == stable.Digest && v.Trust == stable.Trust || v.Digest == trial.Digest && v.Trust == trial.Trust
}

func (p *Plugin) isCompiling() bool { return p.load.Role != "" && p.load.CompiledAt.IsZero() }

// isTrying reports whether a version has its first try. Retries do not count as use, or a broken version would keep its plugin loaded.
func (p *Plugin) isTrying() bool { return p.load.Role != "" && !p.load.isRetry }

// reconcile takes the next step toward the target, and enters the state that results.
func (p *Plugin) reconcile() {
	s, t := &p.status, &p.target
	if !p.isTarget(p.failure.Version) {
		p.forgetFailure()
	}
	hasStable := t.IsStored && s.Running == t.Stable.Digest
	isSameTrial := t.Trial.Digest == s.OnTrial && t.Trial.Trial == p.trial.Trial.Trial && t.Share == p.trial.Share
	if s.OnTrial != "" && !(hasStable && isSameTrial) {
		s.OnTrial = ""
		p.do(EndTrial)
	}
	switch {
	case s.Running == "":
		p.try(First, t.Stable)
	case t.IsStored && !hasStable:
		p.try(Stable, t.Stable)
	case !hasStable || s.OnTrial != "": // if Redis has lost the deployment, the plugin keeps its version
		p.cancelLoad()
	case t.Share > 0 || t.IsStaged:
		p.try(Canary, t.Trial)
	default:
		p.try(Shadow, t.Trial)
	}
	switch {
	case s.State == Running:
	case s.Running != "" && (p.load.Role != Canary || t.IsStaged): // a canary must be up before the first attempt, so that its groups stay with it
		p.enter(Running)
	case s.Wants == "":
		p.enter(Undeployed)
	case s.Running == "" && s.Reason != "":
		p.enter(Failed)
	default:
		p.enter(Loading)
	}
}

// try makes v the version that loads, unless there is none, or it has failed and is not due.
func (p *Plugin) try(role Role, v Version) {
	hasFailed := p.failure.Version == v
	isDue := !hasFailed || !p.status.RetryAt.IsZero() && !p.now.Before(p.status.RetryAt)
	switch {
	case v.Digest == "" || !isDue:
		p.cancelLoad()
	case p.load.Digest == v.Digest && (p.load.Role == Shadow) == (role == Shadow): // only a shadow is loaded differently
		p.load.Role, p.load.Trial = role, v.Trial
	default:
		p.cancelLoad()
		p.load = Load{Version: v, Role: role, isRetry: hasFailed}
		p.do(BeginLoad)
	}
}

func (p *Plugin) cancelLoad() {
	if p.load.Role != "" {
		p.load = Load{}
		p.do(CancelLoad)
	}
}

// fail records why v did not start, and when it is tried again.
func (p *Plugin) fail(v Version, e Loaded) {
	s, before := &p.status, p.status
	isSameFault := e.Reason == s.Reason || e.Cause == StartFailed && p.failure.cause == StartFailed // the text of a timeout varies
	if e.Cause == Unavailable && s.Rejected != "" {
		isSameFault = true
	} else {
		s.Reason = e.Reason
	}
	if e.Cause != Unavailable && p.target.IsStored {
		s.Rejected = v.Digest
	}
	if !isSameFault || s.Rejected != before.Rejected {
		p.do(ReportFailure)
	}
	p.failure = failure{v, e.Cause, min(max(2*p.failure.backoff, firstBackoff), lastBackoff)}
	pause := p.failure.backoff
	switch {
	case e.Cause == Unavailable || e.Cause == Missing:
		pause = min(pause, fetchBackoff)
	case e.Cause == CompileLimit:
		pause = max(lastBackoff, 10*e.Took)
	case s.Running != "" && e.Cause == Invalid:
		s.RetryAt = time.Time{}
		return
	case s.Running != "": // slow failures may take a tenth of the time from the version that runs
		pause = max(pause, 10*e.Took)
	}
	s.RetryAt = p.now.Add(pause)
	p.do(ScheduleRetry)
}

func (p *Plugin) forgetFailure() {
	p.failure, p.status.Rejected, p.status.Reason, p.status.RetryAt = failure{}, "", "", time.Time{}
}
