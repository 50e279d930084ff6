package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
)

// Limits of bulk jobs in one process.
const (
	maxRunningJobs = 8
	maxKeptJobs    = 50
	maxJobErrors   = 20
	maxFollowed    = 25 // resubmitted messages whose outcome a job's page shows
)

// job is a bulk resubmit or purge that runs in this process.
type job struct {
	id     string // from the confirmation form, so that posting it twice starts one job
	owner  string
	purge  bool
	paths  []string
	rate   float64
	total  int64 // as confirmed
	began  time.Time
	cancel context.CancelFunc
	done   chan struct{}

	mu       sync.Mutex
	progress jobProgress
	stored   []string // the names of its jobs in Redis
}

type jobProgress struct {
	Running, Cancelled bool
	Done               int64
	Gone               int64 // somebody else had resubmitted or deleted them
	Rejected           int64
	Errors             []string
	Followed           []followed
}

// followed is a resubmitted message.
type followed struct {
	Queue, ID       string
	DeadLetter, Seq int64
	Outcome, Tone   string // set by the job's page
	Error           string
}

func (j *job) update(change func(*jobProgress)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.progress)
}

func (j *job) adopt(name string) { j.update(func(*jobProgress) { j.stored = append(j.stored, name) }) }

func (p *jobProgress) addError(where string, err error) {
	if len(p.Errors) < maxJobErrors {
		detail, _ := broker.Explain(err)
		p.Errors = append(p.Errors, where+": "+detail)
	}
}

func (j *job) record(path string, r api.Resubmitted) {
	where := broker.ParsePath(path)
	j.update(func(p *jobProgress) {
		switch {
		case errors.Is(r.Err, broker.ErrResubmitted), errors.Is(r.Err, broker.ErrUnknownMessage):
			p.Gone++
		case r.Err != nil:
			p.Rejected++
			p.addError(fmt.Sprintf("%s, message %d", where.Entity, r.DeadLetter), r.Err)
		default:
			p.Done++
			if r.SequenceNumber > 0 && where.Sub == broker.SubDeadLetter && len(p.Followed) < maxFollowed {
				p.Followed = append(p.Followed, followed{Queue: where.Entity, ID: r.MessageID, DeadLetter: r.DeadLetter, Seq: r.SequenceNumber})
			}
		}
	})
}

// jobView is a job at one moment.
type jobView struct {
	jobProgress
	ID, Owner string
	Purge     bool
	Total     int64
	Rate      float64
	Began     time.Time
	stored    []string
}

func (j *job) view() jobView {
	j.mu.Lock()
	defer j.mu.Unlock()
	view := jobView{j.progress, j.id, j.owner, j.purge, j.total, j.rate, j.began, slices.Clone(j.stored)}
	view.Errors, view.Followed = slices.Clone(view.Errors), slices.Clone(view.Followed)
	view.Total = max(view.Total, view.Handled())
	return view
}

// Handled is how many dead letters the job has tried.
func (p jobProgress) Handled() int64 { return p.Done + p.Gone + p.Rejected }

// Untouched is how many of the confirmed dead letters the job has not tried.
func (j jobView) Untouched() int64 { return j.Total - j.Handled() }

// jobList has the recent jobs, newest first.
type jobList struct {
	mu   sync.Mutex
	jobs []*job
}

func (l *jobList) all() []*job {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.jobs)
}

// add reports false if a job with j's id exists.
func (l *jobList) add(j *job) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	running, oldestFinished := 0, -1
	for i, other := range l.jobs {
		if other.id == j.id {
			return false, nil
		}
		if other.view().Running {
			running++
		} else {
			oldestFinished = i
		}
	}
	if running >= maxRunningJobs {
		return false, broker.ErrQuota.With("%d jobs are already running: wait for one, or cancel it", running)
	}
	if len(l.jobs) >= maxKeptJobs {
		l.jobs = slices.Delete(l.jobs, oldestFinished, oldestFinished+1)
	}
	l.jobs = slices.Insert(l.jobs, 0, j)
	return true, nil
}

var validJobID = regexp.MustCompile(`^[A-Za-z0-9]{8,64}$`)

// jobPatience is how long a request waits for its job, so that a small one is shown finished.
const jobPatience = 300 * time.Millisecond

// startJob runs step for each path of j in the background, and redirects to the job's page. An error on one path does not stop the others.
func (v *visit) startJob(j *job, step func(ctx context.Context, j *job, path string) error) (err error) {
	if j.id = v.Param("id"); !validJobID.MatchString(j.id) {
		return broker.ErrInvalid.With("the form has no job id: reload its page")
	}
	if j.total, err = v.number("count"); err != nil {
		return err
	}
	ctx, cancel := v.jobContext()
	j.owner, j.began, j.cancel, j.done, j.progress.Running = v.user.Name, time.Now(), cancel, make(chan struct{}), true
	added, err := v.jobs.add(j)
	if !added {
		cancel()
		if err != nil {
			return err
		}
		return v.redirect(v.url("job", "id", j.id))
	}
	h := v.Handler
	h.spawn(func() {
		defer close(j.done)
		defer cancel()
		for _, path := range j.paths {
			if err := step(ctx, j, path); ctx.Err() != nil {
				break
			} else if err != nil {
				j.update(func(p *jobProgress) { p.addError(broker.ParsePath(path).Entity, err) })
			}
		}
		h.invalidate()
		j.update(func(p *jobProgress) { p.Running, p.Cancelled = false, ctx.Err() != nil })
	})
	return v.awaitJob(j)
}

// jobContext outlives the request, but not the user's token.
func (v *visit) jobContext() (context.Context, context.CancelFunc) {
	ctx := broker.WithActor(v.life, broker.Actor(v.ctx))
	if v.local {
		return context.WithCancel(ctx)
	}
	return v.admin.WhileAuthenticated(ctx, v.credential)
}

func (v *visit) awaitJob(j *job) error {
	select {
	case <-j.done:
	case <-time.After(jobPatience):
	}
	return v.redirect(v.url("job", "id", j.id))
}

func (v *visit) seesJob(j *job) bool {
	return !slices.ContainsFunc(j.paths, func(path string) bool { return !v.Sees(path) })
}

func (v *visit) visibleJobs() []jobView {
	var views []jobView
	for _, j := range v.jobs.all() {
		if v.seesJob(j) {
			views = append(views, j.view())
		}
	}
	return views
}

func (v *visit) requestedJob() (*job, error) {
	for _, j := range v.jobs.all() {
		if j.id == v.Param("id") && v.seesJob(j) {
			return j, nil
		}
	}
	return nil, broker.ErrUnknownEntity.With("this host does not know that job; it may have run on another host, or before a restart. The Jobs page lists unfinished resubmits")
}

func showJob(v *visit) error {
	j, err := v.requestedJob()
	if err != nil {
		return err
	}
	view := j.view()
	for i := range view.Followed {
		if err := v.follow(&view.Followed[i]); err != nil {
			return err
		}
	}
	title := "Resubmit"
	if view.Purge {
		title = "Purge"
	}
	return v.render("job", "jobs", title, view)
}

// follow finds out what became of a resubmitted message. While it is in the queue, nothing is known but that it was resubmitted.
func (v *visit) follow(f *followed) error {
	m, err := v.admin.Client().Message(v.ctx, f.Queue, f.Seq)
	if err == nil {
		f.Outcome, f.Tone, f.Error = "resubmitted", "info", truncate(m.LastError, 300)
		return nil
	}
	if broker.KindOf(err) == broker.ErrorNotFound {
		m, err = v.admin.DeadLetter(v.ctx, f.Queue, f.Seq)
	}
	switch {
	case err == nil:
		f.Outcome, f.Tone, f.Error = "dead-lettered again", "bad", truncate(deadLetterError(m.Stored.Dead), 300)
	case broker.KindOf(err) == broker.ErrorNotFound:
		f.Outcome, f.Tone, err = "left the queue", "ok", nil
	}
	return err
}

func cancelJob(v *visit) error {
	j, err := v.requestedJob()
	if err != nil {
		return err
	}
	j.cancel()
	return v.awaitJob(j)
}

// maxCheckedPaths bounds how many dead-letter queues are checked for unfinished jobs.
const maxCheckedPaths = 100

type jobsPage struct {
	Jobs       []jobView
	Unfinished []api.ResubmitJob // in Redis, and not running in this process
	Unchecked  int
}

func showJobs(v *visit) error {
	s, err := v.snapshot()
	if err != nil {
		return err
	}
	p := jobsPage{Jobs: v.visibleJobs()}
	var paths []pathCount
	for _, q := range v.visibleQueues(s) {
		for path, n := range q.deadLetterCounts() {
			if n > 0 {
				paths = append(paths, pathCount{path, n})
			}
		}
	}
	slices.SortStableFunc(paths, func(a, b pathCount) int { return cmp.Compare(b.Count, a.Count) })
	p.Unchecked = max(len(paths)-maxCheckedPaths, 0)
	for _, path := range paths[:len(paths)-p.Unchecked] {
		stored, err := v.admin.ResubmitJobs(v.ctx, path.Path)
		if err != nil && broker.KindOf(err) != broker.ErrorNotFound {
			return err
		}
		for _, unfinished := range stored {
			if !slices.ContainsFunc(p.Jobs, func(j jobView) bool { return j.Running && slices.Contains(j.stored, unfinished.Name) }) {
				p.Unfinished = append(p.Unfinished, unfinished)
			}
		}
	}
	return v.render("jobs", "jobs", "Jobs", p)
}
