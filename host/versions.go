package host

import (
	"sync/atomic"
	"time"

	"parley/internal/model"
	"parley/internal/workflow"
)

// Versioned is an optional interface of a Runner that splits attempts between versions of its plugin.
type Versioned interface {
	// Version returns the digest of the version that should run inv. Run reads it from inv.Digest, and overwrites it if another version had to run
	// instead.
	Version(inv *Invocation) string
	// Refused is called when the broker rejected a canary's commit of u (model.Settlement.Trial).
	Refused(u *model.Unit)
}

// JobTrial connects a host with the canary of package rollout. Its fields and methods are internal.
type JobTrial = workflow.Trial

// jobJudge is a Runner with a canary. Only the settlement shows how a job stands, so the host counts jobs for it.
type jobJudge interface {
	JobTrial() *JobTrial
}

// plugin is a Runner with its digest, swapped as one.
type plugin struct {
	runner   Runner
	digest   string
	versions Versioned       // runner, if it implements Versioned
	trial    *workflow.Trial // nil without a canary
	callsOut bool            // see Inspection
	isolated bool            // see Inspection

	loadingSince time.Time // zero unless runner is a standIn
	load         *Load     // nil unless it has replaced one
}

// currentPlugin is the version that new attempts get. A deploy swaps it between attempts.
type currentPlugin = atomic.Pointer[plugin]

func newPlugin(r Runner) *plugin {
	state := inspect(r)
	p := &plugin{runner: r, digest: r.Digest(), callsOut: state.CallsOut, isolated: state.IsIsolated}
	p.versions, _ = r.(Versioned)
	p.trial = Wrapper{r}.JobTrial()
	return p
}

// digestFor returns the digest of the module that should run inv.
func (p *plugin) digestFor(inv *Invocation) string {
	m := &inv.Unit.Messages[0]
	if pinned := workflow.PinnedVersion(m); pinned != "" {
		return pinned
	}
	if isRerunFromStep := m.Journal != nil; isRerunFromStep || p.versions == nil { // a rerun was planned with the stable version
		return p.digest
	}
	return p.versions.Version(inv)
}

// commitRejected corrects a trial that has counted s as a success. It treats both versions alike, or a fault that hits both would abort the canary.
func (p *plugin) commitRejected(s *model.Settlement) {
	m := &s.Unit.Messages[0]
	counted := model.Tally{Units: int64(len(s.Unit.Messages))}
	if s.Verdict == model.VerdictCommit {
		counted = model.TallyOf(s.Unit, s)
	}
	correction := model.FailedTally(s.Unit).Less(counted)
	countsAsUnit := attemptNumber(s.Unit) == 1 && !m.IsJob() && m.Dead == nil
	switch {
	case correction.Failed == 0 || model.DialogError(s) != nil:
	case s.Trial && p.trial != nil && counted.Failed > 0:
		p.trial.Count(p.trial.Canary, correction, 0)
	case s.Trial && p.versions != nil:
		p.versions.Refused(s.Unit)
	case p.trial != nil && countsAsUnit && workflow.HasOnlyErrors(s.Unit):
		p.trial.Move(p.digest, workflow.Undecided, workflow.Failed)
	case p.trial != nil && countsAsUnit:
		p.trial.Count(p.digest, correction, 0)
	}
}
