package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// keptAttempt is one whose output was not discarded.
type keptAttempt struct {
	step, text string
	truncation string // the reason, if the rest is missing
}

// appendExternally sends its chunk twice, as a client does that got no answer.
func (w *world) appendExternally(q *entity, token, text string) bool {
	report := []model.JobReport{{Token: token, Output: &broker.JobAppend{Sequence: 1, Chunk: []byte(text)}}}
	_, _ = w.broker.ReportJobs(w.ctx, q.name, report)
	answers, err := w.broker.ReportJobs(w.ctx, q.name, report)
	return err == nil && answers[0] == nil
}

// checkOutput follows a run that has settled. What a reader keeps must be the whole output of the attempts that committed.
func (w *world) checkOutput() (problems []string) {
	if !w.has["output"] {
		return nil
	}
	found, err := w.collect()
	w.must(err)
	calls := map[string]int{} // by attempt
	for _, a := range found.attempts {
		calls[a.Attempt] = a.Call
	}
	for queue, jobs := range found.jobs {
		for _, job := range jobs {
			kept, err := w.keptOutput(queue, &job)
			for i := range kept { // the steps after a restart have the names of those before it
				if attempt, _, _ := strings.Cut(kept[i].text, " "); w.has["restart"] {
					kept[i].step += fmt.Sprint(" as call ", calls[attempt])
				}
			}
			if err == nil {
				// An attempt can outlast a loss, and commit without the output that it wrote meanwhile. Its job may have a new record by then.
				begin := min(job.StartedAt.UnixMicro(), resultOf(&job).At)
				outlastedLoss := lostOutput.onlyIf(w.lostBetween(time.UnixMicro(begin), job.FinishedAt))
				err = w.checkKept(queue, &job, kept, cmp.Or(w.restoredRecord(queue, job.CreatedAt, job.FinishedAt), outlastedLoss))
			}
			if err != nil && !errors.Is(err, broker.ErrUnknownJob) {
				problems = append(problems, fmt.Sprintf("rule 2: the output of the job %q of %q, %+v: %v", job.ID, queue, kept, err))
			}
		}
	}
	return problems
}

// restoredRecord excuses what a job wrote between two times, if a receipt may have restored the job without it. A commit that races with the
// deletion of its queue also leaves such a receipt.
func (w *world) restoredRecord(queue string, begin, end time.Time) *excuse {
	wasLost := w.lostBetween(begin, end.Add(time.Millisecond)) || w.since(begin, deleteQueue, queue)
	return restoredRecord.onlyIf(wasLost && w.entity(queue).database)
}

func (w *world) keptOutput(queue string, job *broker.Job) (kept []keptAttempt, err error) {
	for page := (model.JobOutputPage{More: true}); page.More && err == nil; {
		page, err = w.broker.JobOutput(w.ctx, model.JobOutputRead{Queue: queue, ID: job.ID, UID: job.UID, After: page.Position})
		for _, e := range page.Events {
			switch last := len(kept) - 1; e.Type {
			case broker.OutputAttempt:
				kept = append(kept, keptAttempt{step: e.Data})
			case broker.OutputChunk:
				kept[last].text += e.Data
			case broker.OutputTruncated:
				kept[last].truncation = e.Data
			case broker.OutputDiscard:
				kept = kept[:last]
			}
		}
	}
	return kept, err
}

// explainsTruncation rejects the reason limit, because no program writes that much.
func (p *plan) explainsTruncation(q *entity, reason string) bool {
	switch reason {
	case "quota":
		return p.hasTinyQuota(q)
	case "memory":
		return p.isShortOfMemory()
	}
	return reason == "lost"
}

func (w *world) checkKept(queue string, job *broker.Job, kept []keptAttempt, mayBeLost *excuse) error {
	steps, result := map[string]bool{}, resultOf(job)
	for _, attempt := range kept {
		isWhole := attempt.truncation == ""
		switch {
		case !isWhole && !w.explainsTruncation(w.entity(queue), attempt.truncation):
			return fmt.Errorf("an attempt is truncated for the reason %q, which this run cannot have", attempt.truncation)
		case steps[attempt.step] && isWhole:
			return errors.New("two attempts at one step are kept")
		case isWhole && strings.Count(attempt.text, program.Succeeded) != 1:
			return errors.New("an attempt is kept that is incomplete, doubled or has failed")
		case job.Version == "" && job.Status != broker.JobCompleted:
			return errors.New("an attempt is kept, but the job has not completed")
		}
		steps[attempt.step] = steps[attempt.step] || isWhole
	}
	if !result.Wrote {
		return nil
	}
	last := len(kept) - 1
	endsWithResult := last >= 0 && (kept[last].truncation != "" || kept[last].text == result.Attempt+program.Succeeded)
	if !endsWithResult && !w.excused(mayBeLost, job.ID) {
		return fmt.Errorf("it does not end with that of the attempt %s, which gave the result", result.Attempt)
	}
	return nil
}
