package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/testkit/chaos/rig"
	"parley/internal/testkit/redistest"
)

// checkJobs compares the jobs with what their clients were told and with their effects, and then lets the retention end.
func (b *bank) checkJobs(l *jobLoad, s *jobScenario, v *verdict) error {
	jobs, err := b.finalJobs(v)
	if err != nil {
		return err
	}
	v.sent = int64(len(jobs))
	problems := slices.Concat(l.problems, l.tooTame(), overlaps(jobs))
	if !s.lossy {
		problems = append(problems, l.brokenPromises(jobs, s.database)...)
	}
	sent, err := b.awaitSends(jobs)
	if err != nil {
		return err
	}
	problems = append(problems, compareEffects("message", sent, jobs, s.lossy, v)...)
	if s.database {
		rows := strings.FieldsFunc(b.sql("SELECT coalesce(string_agg(effect, ','), '') FROM effects"), func(r rune) bool { return r == ',' })
		problems = append(problems, compareEffects("row", rows, jobs, s.lossy, v)...)
	}
	for _, problem := range problems[:min(len(problems), 10)] {
		v.note("%s", problem)
	}
	v.remark = fmt.Sprintf("%d duplicates, %d retries, %d cancels of which %d met a running job", l.duplicates.Load(), l.retries.Load(), len(l.cancelled), l.runningCancels.Load())
	report, err := b.check.Audit(b.t.Ctx)
	if auditNotes(report, v); err != nil || v.failed() {
		return err
	}
	return b.checkRetention(v)
}

// finalJobs waits until no job is unfinished, and returns them all with their results, oldest first.
func (b *bank) finalJobs(v *verdict) (jobs []broker.Job, err error) {
	for deadline := time.Now().Add(drainLimit); ; b.rest(200 * time.Millisecond) {
		jobs, v.stranded = nil, 0
		for page := (broker.JobPage{Next: "0"}); page.Next != ""; jobs = append(jobs, page.Jobs...) {
			if page, err = b.check.ListJobs(b.t.Ctx, "in", "", page.Next, broker.MaxJobPage); err != nil {
				return nil, err
			}
		}
		late := time.Now().After(deadline) || b.t.Ctx.Err() != nil
		for _, job := range jobs {
			if job.DeadLettered { // Redis lost the end that its waiter saw
				_, _ = b.check.RetryJob(b.t.Ctx, "in", job.ID, job.UID) // the next round tries again
			}
			if job.DeadLettered || !job.Status.Done() {
				if v.stranded++; late && v.stranded <= 3 {
					v.note("unfinished: %+v", job)
				}
			}
		}
		if v.stranded == 0 || late {
			break
		}
	}
	slices.Reverse(jobs)
	for i := 0; i < len(jobs) && err == nil; i++ {
		jobs[i], err = b.check.Job(b.t.Ctx, "in", jobs[i].ID, jobs[i].UID)
	}
	return jobs, err
}

// awaitSends returns the bodies in the queue "done", once it has the result of each job, or after drainLimit.
func (b *bank) awaitSends(jobs []broker.Job) (bodies []string, err error) {
	for deadline := time.Now().Add(drainLimit); ; b.rest(200 * time.Millisecond) {
		uids, err := b.followUps()
		missing := slices.ContainsFunc(jobs, func(job broker.Job) bool { return job.Result != nil && uids[string(job.Result)] == nil })
		if err != nil || !missing || time.Now().After(deadline) {
			for body := range uids {
				bodies = append(bodies, slices.Repeat([]string{body}, len(uids[body]))...)
			}
			return bodies, err
		}
	}
}

// tooTame lists what the load must have done for the run to prove anything.
func (l *jobLoad) tooTame() (problems []string) {
	for what, times := range map[string]int64{"no cancel met a running job": l.runningCancels.Load(), "no job was retried": l.retries.Load(), "no id was repeated": l.duplicates.Load()} {
		if times == 0 {
			problems = append(problems, what)
		}
	}
	return problems
}

// attempt is the text that the plugin commits.
type attempt struct {
	id                   string
	serial, began, ended int64
}

func parseAttempt(text string) (a attempt) {
	_, _ = fmt.Sscan(text, &a.id, &a.serial, &a.began, &a.ended) // an empty result has serial 0, which no start has
	return a
}

// brokenPromises compares the jobs with what Redis had accepted and what waiters saw.
func (l *jobLoad) brokenPromises(jobs []broker.Job, database bool) (problems []string) {
	note := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	unlisted, latest, withProgress := maps.Clone(l.ended), map[string]broker.Job{}, 0
	for _, job := range jobs {
		if seen := l.ended[job.UID]; seen.Status != job.Status || string(seen.Result) != string(job.Result) {
			note("job %s is %s with %q, but its waiter saw %q with %q", job.UID, job.Status, job.Result, seen.Status, seen.Result)
		}
		if l.cancelled[job.UID] && job.Status != broker.JobCancelled && !database {
			note("job %s is %s although its cancel was accepted", job.UID, job.Status)
		}
		if job.Result != nil && job.Progress != nil { // an outage can take the progress
			if withProgress++; string(job.Progress) != fmt.Sprint(parseAttempt(string(job.Result)).serial) {
				note("job %s has the result %q and the progress %q", job.UID, job.Result, job.Progress)
			}
		}
		delete(unlisted, job.UID)
		latest[job.ID] = job
	}
	if len(unlisted) > 0 || withProgress == 0 {
		note("%d jobs have vanished, and %d have progress", len(unlisted), withProgress)
	}
	for id, serial := range l.lastUpdate {
		job := latest[id]
		if (id[0] == debounced || job.Status == broker.JobCompleted) && parseAttempt(string(job.Result)).serial != serial {
			note("the last start of %s had the serial %d, but its last job is %s with %q", id, serial, job.Status, job.Result)
		}
	}
	return problems
}

// overlaps finds jobs of one id that ran at the same time or out of order, by the handlers' clocks and by that of Redis.
func overlaps(jobs []broker.Job) (problems []string) {
	started, committed := map[string]broker.Job{}, map[string]attempt{}
	for _, job := range jobs {
		if job.StartedAt.IsZero() {
			continue
		}
		ran := parseAttempt(string(job.Result))
		if earlier := started[job.ID]; job.StartedAt.Before(earlier.FinishedAt) || job.Result != nil && ran.began < committed[job.ID].ended {
			problems = append(problems, fmt.Sprintf("job %s of id %s began before %s had ended", job.UID, job.ID, earlier.UID))
		}
		if started[job.ID] = job; job.Result != nil {
			committed[job.ID] = ran
		}
	}
	return problems
}

// compareEffects wants one effect for each completed job, and no other. If Redis lost writes, an effect may be of a job that went with them.
func compareEffects(kind string, effects []string, jobs []broker.Job, lossy bool, v *verdict) (problems []string) {
	count, serials, status := map[string]int{}, map[int64]bool{}, map[string]broker.JobStatus{}
	for _, effect := range effects {
		serial := parseAttempt(effect).serial
		if count[effect]++; serials[serial] && !lossy {
			v.doubled++
		}
		serials[serial] = true
	}
	for _, job := range jobs {
		status[job.ID] = job.Status
		if job.Status == broker.JobCompleted && count[string(job.Result)] == 0 {
			v.lost++
			problems = append(problems, fmt.Sprintf("job %s completed with %q, and has no such %s", job.UID, job.Result, kind))
		}
		delete(count, string(job.Result))
	}
	for effect := range count {
		id := parseAttempt(effect).id
		if !lossy || id[0] == usedOnce && status[id] == broker.JobCancelled {
			problems = append(problems, fmt.Sprintf("the %s %q is of no completed job; the last job of its id is %s", kind, effect, status[id]))
		}
	}
	return problems
}

// lastingKeys are those of an empty queue that has readers and a history. ap is the applied receipts, which go after the database's horizon.
var lastingKeys = regexp.MustCompile(`}:(d:|t:)?(meta|s:\w+|rd|rl|win|lr|wt|pc|rs|events|reasons|tx:queue:done|ap:\w+)$`)

// checkRetention shortens the retention. Then the queue may have no key that an empty one lacks, apart from those that expire by themselves.
func (b *bank) checkRetention(v *verdict) error {
	in, err := b.check.Queue(b.t.Ctx, "in")
	if err != nil {
		return err
	}
	in.Jobs.Retention = time.Second
	if _, err := b.check.Apply(b.t.Ctx, broker.Definitions{Queues: []broker.QueueSettings{in.QueueSettings}}, false); err != nil {
		return err
	}
	left := keysLeft(b.t, b.server)
	for deadline := time.Now().Add(drainLimit); len(left) > 0 && time.Now().Before(deadline) && b.t.Ctx.Err() == nil; left = keysLeft(b.t, b.server) {
		b.rest(200 * time.Millisecond)
	}
	if len(left) > 0 {
		v.note("%d keys are left after the retention, such as %q", len(left), left[:min(len(left), 10)])
	}
	return nil
}

func keysLeft(t *rig.TB, server *redistest.Server) []string {
	client := server.Client(t)
	keys, err := client.Keys(t.Ctx, "{"+namespace+"/in}:*").Result()
	if err != nil || len(keys) == 0 {
		t.Fatalf("the queue has %d keys: %v", len(keys), err)
	}
	return slices.DeleteFunc(keys, func(key string) bool { return lastingKeys.MatchString(key) || client.PTTL(t.Ctx, key).Val() > 0 })
}
