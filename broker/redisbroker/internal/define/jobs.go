package define

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"parley/broker"
)

// jobsField is what job_settings of job/jobevict.lua reads. It is empty for a queue without jobs.
func jobsField(s broker.JobSettings) string {
	if !s.On() {
		return ""
	}
	return fmt.Sprintf("%d %d %d %d", s.Retention.Milliseconds(), s.MaxFinished, s.MaxWait.Milliseconds(), s.MaxFinishedBytes)
}

// onDeadLetterField encodes on_dead_letter. A job queue never parks a session: a failed job's record already reserves its id, and the session has
// no other messages.
func onDeadLetterField(q *broker.QueueSettings) string {
	if q.Jobs.On() {
		return "continue"
	}
	if q.OnDeadLetter == "" && q.AfterDeadLetter() == "park" {
		return "default" // see parks in lazy/transmit.lua
	}
	return q.AfterDeadLetter()
}

// checkJobQueues rejects definitions that would route messages to a job queue that cannot be jobs. serving maps each queue to one of its services.
func checkJobQueues(queues map[string]broker.QueueSettings, serving map[string]string) (errs []error) {
	for _, name := range slices.Sorted(maps.Keys(queues)) {
		q := queues[name]
		if q.Jobs.On() && serving[name] != "" {
			errs = append(errs, broker.ErrInvalid.With("queue %q: jobs: a job queue takes no dialogs; bind service %q to another queue", name, serving[name]))
		}
		if queues[q.ForwardDeadTo].Jobs.On() {
			errs = append(errs, broker.ErrInvalid.With(
				"queue %q: forward_dead_letters_to names the job queue %q, which would drop dead letters that share an id; name a queue without jobs", name, q.ForwardDeadTo))
		}
	}
	return errs
}

// checkJobSwitches rejects turning jobs on or off while the queue has messages, which would lack a record or leave one unfinished.
func (df *Definer) checkJobSwitches(ctx context.Context, p *plan) error {
	for _, d := range p.named {
		q, isQueue := d.(broker.QueueSettings)
		if was, exists := p.was.Queue(q.Name); !isQueue || !exists || was.Settings.Jobs.On() == q.Jobs.On() {
			continue
		}
		if p.was.AwaitsMigration { // its messages cannot be counted yet
			return broker.ErrQueueInUse.With("jobs cannot be turned %s for queue %q during an upgrade; apply that change with the earlier release, or after the upgrade",
				broker.OnOff(q.Jobs.On()), q.Name)
		}
		info, err := df.retirer.queues.Queue(ctx, q.Name)
		if err != nil && !errors.Is(err, broker.ErrUnknownEntity) { // its keys may be gone
			return err
		}
		if n := info.Counts; n.Ready+n.Locked+n.Retrying+n.Scheduled+n.Deferred+n.DeadLetter+n.EarlySignals > 0 {
			return broker.ErrQueueInUse.With("jobs can be turned %s only while queue %q is empty; drain or purge it and its dead letters, or use a new queue",
				broker.OnOff(q.Jobs.On()), q.Name)
		}
	}
	return nil
}
