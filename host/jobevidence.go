package host

import (
	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow"
)

// jobEvidence is what an attempt at a job says about its version, once it is settled.
type jobEvidence struct {
	report *workflow.Report // nil unless the job is a workflow
	trial  *workflow.Trial  // nil without a canary
}

// jobRecorder is a Recorder that counts the failed jobs of each version.
type jobRecorder interface {
	JobFailed(u *model.Unit, digest string)
}

// countJob passes the settlement of a job's attempt to the canary's trial and to the plugin's statistics.
func (r *reporter) countJob(f *finished, consequence model.Consequence) {
	s := &f.settlement
	if s.Verdict == model.VerdictRelease || !s.Unit.Messages[0].IsJob() || broker.ParsePath(r.queue).Sub != broker.SubNone {
		return
	}
	if f.job.trial != nil {
		f.job.trial.Settled(f.digest, s, consequence, f.job.report)
	}
	commitsFailure := model.Buries(s) || f.job.report != nil && f.job.report.Outcome == broker.JobFailed
	hasFailed := consequence == model.DeadLettered || consequence == model.Committed && commitsFailure
	if recorder, countsJobs := r.recorder.(jobRecorder); hasFailed && countsJobs {
		recorder.JobFailed(s.Unit, f.digest)
	}
}
