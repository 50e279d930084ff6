package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/internal/english"
)

// anyJob is --resume without a name.
const anyJob = "any"

// rate is a flag such as 50/s.
type rate struct{ n float64 }

func (r *rate) String() string {
	if r.n == 0 {
		return ""
	}
	return strconv.FormatFloat(r.n, 'g', -1, 64) + "/s"
}

// Set takes a number a second; the /s may be left out.
func (r *rate) Set(text string) error {
	n, err := strconv.ParseFloat(strings.TrimSuffix(text, "/s"), 64)
	if err != nil || n < 0.001 || n > 1e6 {
		return fmt.Errorf("must be a rate such as 50/s, got %q", text)
	}
	r.n = n
	return nil
}

// Type says what it is in the help.
func (r *rate) Type() string { return "rate" }

// choiceJSON is how a job keeps what its dead letters were chosen by, in instants that mean the same later.
type choiceJSON struct {
	Where, Group string
	Since, Until time.Time
	Params       []string
}

// text is what a job keeps of s.
func (s *selection) text() string {
	text, _ := json.Marshal(choiceJSON{s.where.text, s.group, s.notBefore, s.notAfter, s.where.params}) // of texts and times
	return string(text)
}

// again makes s choose what a job was begun with.
func (s *selection) again(text string) error {
	var j choiceJSON
	if err := json.Unmarshal([]byte(text), &j); err != nil {
		return fmt.Errorf("the resubmit was started by another version or program: start a new one: %w", err)
	}
	s.where.text, s.group, s.notBefore, s.notAfter = j.Where, j.Group, j.Since, j.Until
	s.where.params = j.Params
	return s.where.compile()
}

// run begins a job, or goes on with one, until it has ended.
func (r *resubmission) run(cmd *cobra.Command, c *connection, path string) error {
	job, err := r.job(cmd, c, path)
	if err != nil {
		return err
	}
	if r.dryRun {
		return r.out.object(cmd, api.ResubmitSummary{Path: path, Letters: job.Letters, DryRun: true}, "path", path, "would be resubmitted", job.Letters)
	}
	if r.resume == "" && job.Letters > 0 {
		if err := r.sure.ask("resubmits %s of %s", english.Plural(job.Letters, "dead letter"), path); err != nil {
			return err
		}
	}
	p := r.out.rows(cmd, "DEAD LETTER", "NEW SEQ", "MESSAGE ID", "ERROR")
	t := tally{all: int(job.Letters), done: int(job.Moved), refused: int(job.Refused), noun: "dead letter", verb: "resubmitted"}
	far := r.out.progress("resubmitting the dead letters of "+path, t.all)
	far.add(t.done + t.refused)
	err = c.many.ResubmitMany(cmd.Context(), &job, broker.ResubmitOptions{Wanted: r.choice.wanted(), Rate: r.rate.n}, func(seq int64, receipt broker.Receipt, err error) {
		far.add(1)
		if t.note(err); err != nil {
			resubmitRow(r.out, p, seq, receipt, err)
		}
	})
	far.end()
	r.choice.where.warn()
	writeErr := p.end("")
	if err != nil {
		err = t.result(cmd.Context(), err)
		if !job.Began.IsZero() {
			err = fmt.Errorf("%w; then resume with parley deadletter resubmit %s --resume=%s", err, path, job.Name)
		}
		return err
	}
	done := api.ResubmitSummary{Path: path, Letters: job.Letters, Moved: job.Moved, Refused: job.Refused}
	writeErr = cmp.Or(writeErr, r.out.object(cmd, done, "path", path, "resubmitted", job.Moved, "rejected", job.Refused))
	return cmp.Or(t.result(cmd.Context(), nil), writeErr)
}

// job is the one that was cut short, or a new one that knows how many dead letters it is about.
func (r *resubmission) job(cmd *cobra.Command, c *connection, path string) (broker.ResubmitJob, error) {
	if r.resume != "" {
		return r.cutShort(cmd, c, path)
	}
	job, err := c.many.PlanResubmit(cmd.Context(), path)
	if err != nil || r.all {
		return job, err
	}
	job.Letters, job.Choice = 0, r.choice.text()
	looks := r.out.progress("reading the dead letters of "+path, 0)
	defer looks.end()
	err = c.many.WalkDead(cmd.Context(), path, broker.DeadLetterWalk{Last: job.Last, Wanted: r.choice.wanted()}, func(m *broker.Message) bool {
		if m.Dead == nil || m.Dead.Reason != broker.ReasonEdited {
			job.Letters++
		}
		return true
	})
	r.choice.where.failed = 0 // it is told behind the resubmit
	return job, err
}

// cutShort finds the job that --resume means.
func (r *resubmission) cutShort(cmd *cobra.Command, c *connection, path string) (job broker.ResubmitJob, err error) {
	jobs, err := c.many.ResubmitJobs(cmd.Context(), path)
	if err != nil {
		return job, err
	}
	var names []string
	for _, one := range jobs {
		if one.Name == r.resume || r.resume == anyJob && len(jobs) == 1 {
			if one.Choice == "" {
				return one, nil
			}
			return one, r.choice.again(one.Choice)
		}
		names = append(names, fmt.Sprintf("--resume=%s (%d of %d, begun %s by %s)", one.Name, one.Moved+one.Refused, one.Letters, cell(one.Began), one.Client))
	}
	if len(jobs) == 0 {
		return job, broker.ErrUnknownMessage.With("no resubmit of %s was interrupted: start a new one without --resume", path)
	}
	return job, usage("choose which resubmit of %s to resume: %s", path, strings.Join(names, ", "))
}
