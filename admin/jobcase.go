package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/hidden/inadmin"
	"parley/internal/plugin/cases"
	"parley/internal/plugin/cases/jobcase"
	"parley/internal/plugin/deploy"
	"parley/internal/workflow/journal"
)

// JobCase returns a file for parley plugin test that runs a finished job again. Its first comment says what was not recorded.
func (a *Admin) JobCase(ctx context.Context, ref api.JobRef) (string, error) {
	f, gaps, job, err := a.recordJob(ctx, ref)
	if err != nil {
		return "", err
	}
	if job.Input == nil {
		gaps = append(slices.Clip(gaps), jobcase.HideInput(f))
	}
	text, err := cases.Text(f)
	return "# Not recorded:\n# - " + strings.Join(gaps, "\n# - ") + "\n" + string(text), err
}

func (a *Admin) recordJob(ctx context.Context, ref api.JobRef) (f *cases.File, gaps []string, job *broker.Job, err error) {
	if err := mayRead(ctx, ref.Queue); err != nil {
		return nil, nil, nil, err
	}
	s, err := a.loadRerunSource(ctx, ref, true)
	job = &s.job
	switch {
	case err != nil:
		return nil, nil, nil, err
	case !job.Status.Done():
		return nil, nil, nil, broker.ErrJobStatus.With("job %q is %s, and only a finished one can become a case: wait for it, or cancel it", job.ID, job.Status)
	case job.DeadLettered && journal.Exists(job):
		s.history, err = journal.Read(ctx, a.broker, ref.Queue, job.ID, job.UID)
	case job.DeadLettered:
		letter, err := a.DeadLetter(ctx, ref.Queue, job.SequenceNumber)
		if err != nil {
			return nil, nil, nil, err
		}
		return cases.Record(letter.Stored, nil), jobcase.PlainGaps, job, nil
	case s.history == nil && (job.Input == nil || job.Input.Body == nil):
		err = cmp.Or[error](s.unreadInput, broker.ErrInvalid.With("no input was kept for job %q, so it cannot run again: set jobs.keep_input for later ones", job.ID))
	}
	if err != nil {
		return nil, nil, nil, err
	}
	f, gaps = jobcase.Record(ref.Queue, job, s.history)
	return f, gaps, job, nil
}

// replayJob runs the case of a finished job, and compares the end with the job's.
func (a *Admin) replayJob(ctx context.Context, req *api.ReplayRequest, opt inadmin.ReplayOptions) (inadmin.Replayed, error) {
	if req.Commit || req.Live {
		return inadmin.Replayed{}, broker.ErrInvalid.With("the replay of a job changes nothing and makes no call").WithHint("; to repeat its work, run parley job rerun")
	}
	f, gaps, job, err := a.recordJob(ctx, api.JobRef{Queue: req.Path, ID: req.JobID, UID: req.JobUID})
	if err != nil {
		return inadmin.Replayed{}, err
	}
	module, options, err := opt.Load(req.Path)
	if err != nil {
		return inadmin.Replayed{}, err
	}
	expected := f.Cases[0].Steps[len(f.Cases[0].Steps)-1].Want
	if job.Status == broker.JobCompleted && !json.Valid(job.Result) { // as a text, an empty result or one that ends with an ellipsis would match others
		expected.Result, expected.ResultBase64 = "", append(cases.Bytes{}, job.Result...)
	}
	runner, err := cases.Open(module, opt.CacheDir, func(*config.Plugin) (guest.Options, error) { return options, nil })
	if err != nil {
		return inadmin.Replayed{}, err
	}
	defer runner.Close()
	var ran *cases.Result
	if err := runner.Each(ctx, f, func(string) bool { return true }, func(r *cases.Result) { ran = r }); err != nil {
		return inadmin.Replayed{}, fmt.Errorf("this version does not follow what job %q recorded: %w", req.JobID, err)
	}
	end := cases.Want{Outcome: cases.Released} // a call without an answer has stopped it
	if len(ran.Steps) == len(ran.Case.Steps) {
		end = ran.Steps[len(ran.Steps)-1]
	}
	end.Logs = nil
	for i := range ran.Steps {
		end.Logs = append(end.Logs, ran.Steps[i].Logs...)
	}
	replay, err := newReplay(&end, deploy.Digest(module))
	replay.Status, replay.Result, replay.NotRecorded = end.Status, end.Result, gaps
	end.SetResult([]byte(end.Result))
	replay.ResultBase64 = end.ResultBase64
	for _, d := range ran.Differences {
		if expected != nil || d.Field != "outcome" { // otherwise the job's own outcome is not known
			replay.Differences = append(replay.Differences, fmt.Sprintf("%s: recorded %s, now %s", strings.TrimSuffix(d.Field, "_base64"), d.Want, d.Got))
		}
	}
	return inadmin.Replayed{Replay: replay, Case: end}, err
}
