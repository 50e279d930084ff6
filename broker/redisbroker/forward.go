package redisbroker

import (
	"context"
	"net/netip"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/access"
	"parley/broker/redisbroker/internal/activitylog"
	"parley/broker/redisbroker/internal/archive"
	"parley/broker/redisbroker/internal/bulkstate"
	"parley/broker/redisbroker/internal/hosts"
	"parley/broker/redisbroker/internal/jobs"
	"parley/broker/redisbroker/internal/turn"
	"parley/internal/model"
)

// URL returns the server's URL without credentials.
func (b *Broker) URL() string { return b.conn.URL() }

// Namespace returns the namespace.
func (b *Broker) Namespace() string { return b.conn.Namespace() }

// Ping checks that Redis responds.
func (b *Broker) Ping(ctx context.Context) error { return b.conn.Ping(ctx) }

// WatchRights returns an error when Redis has revoked the permissions of this client, and nil when ctx ends.
func (b *Broker) WatchRights(ctx context.Context) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	defer context.AfterFunc(b.dir.Foreign(), end)()
	if err := b.conn.WatchRights(ctx); err != nil {
		return err
	}
	return context.Cause(b.dir.Foreign())
}

// RollCall asks the running hosts for their names, for package server, and answers their roll calls until ctx ends. A list of hosts cannot tell
// that, since it keeps a dead one until its heartbeat expires. heard returns the names of the first minute.
func (b *Broker) RollCall(ctx context.Context, host string) (heard func() []string) {
	return b.hub.RollCall(ctx, host)
}

// Fleet returns what hosts use to divide their work.
func (b *Broker) Fleet() *hosts.Hosts { return b.hostRegistry }

// RecordAPIStop records that this host has shut down its HTTP API. If a lock that was taken through the API then expires without
// another renewal, its attempt is uncertain instead of failed.
func (b *Broker) RecordAPIStop(ctx context.Context) error { return b.conn.RecordAPIStop(ctx) }

// NewHandle implements model.Readers: <queue number>-xxxx-4xxx-…, see scripts/lazy/dialog.lua.
func (b *Broker) NewHandle(queue string) (string, error) { return b.endpoints.NewHandle(queue) }

// CheckEffect implements model.Readers.
func (b *Broker) CheckEffect(ctx context.Context, unit *model.Unit, eff *model.Effect) error {
	return b.effects.CheckEffect(ctx, unit, eff)
}

// OpenReader implements model.Readers.
func (b *Broker) OpenReader(ctx context.Context, queue string, opt model.ReaderOptions) (model.Reader, error) {
	return b.readers.OpenReader(ctx, queue, opt)
}

// QueueNames returns the names of all queues, topics and subscriptions, sorted.
func (b *Broker) QueueNames(ctx context.Context) ([]string, error) { return b.dir.QueueNames(ctx) }

// EachNamedQueue is EachQueue for those of the names that exist.
func (b *Broker) EachNamedQueue(ctx context.Context, names []string, yield func(name string, q broker.QueueInfo, err error) bool) error {
	return b.queueViews.EachNamed(ctx, names, yield)
}

// Cancel deletes scheduled messages by the sequence numbers in their receipts. It deletes all of them, or none with ErrUnknownMessage, which lists those that
// are already due or never existed (SC-4).
func (b *Broker) Cancel(ctx context.Context, queue string, seqs ...int64) error {
	return b.CancelWith(ctx, queue, broker.CancelOptions{}, seqs...)
}

// DeadLetterMessage dead-letters a message, keeping its counts and last error. on_dead_letter decides what happens to its session or conversation.
// reason and description may be empty and are truncated to MaxReasonChars. It returns ErrDeadLetterAgain if path is a dead-letter queue, and
// ErrInSequence if an earlier message of its conversation is waiting.
func (b *Broker) DeadLetterMessage(ctx context.Context, path string, seq int64, reason, description string) error {
	return b.DeadLetterMessageWith(ctx, path, seq, &model.Settlement{Reason: reason, Description: description})
}

// DeadLetterMessageWith is DeadLetterMessage with the reason, description and property changes of s.
func (b *Broker) DeadLetterMessageWith(ctx context.Context, path string, seq int64, s *model.Settlement) error {
	if err := turn.CheckChanges(s); err != nil {
		return err
	}
	return b.deadLetters.DeadLetterMessage(ctx, path, seq, s)
}

// ResubmitMany runs job to its end: it resubmits the dead letters that o selects in sequence number order, as Resubmit does, and calls each with
// every outcome. Progress is stored atomically with each batch, so a killed job can be found with ResubmitJobs and resumed without resubmitting
// anything twice. On an error, job holds the progress so far. Errors: ErrQueueDisabled if the queue was turned off, ErrJobElsewhere, or ctx's error.
func (b *Broker) ResubmitMany(ctx context.Context, job *broker.ResubmitJob, o model.ResubmitOptions, each func(seq int64, r model.Receipt, err error)) error {
	if o.Wanted != nil && job.Choice == "" {
		// A client that resumes the job would take an empty Choice for all dead letters. This text is not a stored filter, so package admin rejects it.
		job.Choice = "a function of the program that started the job"
	}
	return b.deadLetters.ResubmitMany(ctx, job, o, each)
}

// SetStatus sets a queue's status. Turning it active restarts the poison counters from 0 (PM-4).
func (b *Broker) SetStatus(ctx context.Context, name string, s broker.QueueStatus) error {
	return b.status.SetStatus(ctx, name, s)
}

// Schedules returns the schedules that were applied, not those set at run time, with their last and next runs, sorted by name.
func (b *Broker) Schedules(ctx context.Context) ([]broker.ScheduleInfo, error) {
	return b.schedules.Schedules(ctx)
}

// Remove deletes one definition other than a queue (see DeleteQueue). It returns ErrInUse, naming the definitions that refer to it, or
// ErrUnknownEntity. Removing a service ends its conversations: its messages are deleted, and the far sides get an Error -8470 (SV-3).
func (b *Broker) Remove(ctx context.Context, r broker.Ref) error {
	if r.Kind == broker.KindQueue {
		return b.DeletePlanned(ctx, broker.PurgePlan{Path: r.Name, Last: model.AnyNumber}, false)
	}
	return b.definer.Remove(ctx, r)
}

// DeleteQueue removes a queue, its sub-queues and all their messages, and hosts that serve it do not recreate it. ErrInUse names the
// definitions that refer to it. The event queue_deleted records who did it.
func (b *Broker) DeleteQueue(ctx context.Context, name string) error {
	return b.DeletePlanned(ctx, broker.PurgePlan{Path: name, Last: model.AnyNumber}, true)
}

// DeletePlanned is a conditional DeleteQueue. It returns ErrQueueInUse and changes nothing if messages arrived since PlanPurge, or if
// a receiver holds messages and held is false.
func (b *Broker) DeletePlanned(ctx context.Context, seen broker.PurgePlan, held bool) error {
	return b.auditor.Deleting(ctx, seen.Path, func() error { return b.definer.DeletePlanned(ctx, seen, held) })
}

// Restore recreates the definitions that this client applied and the store has lost. Definitions altered or removed since are left as
// they are. ErrUnknownEntity names this client's queues that were deleted on purpose.
func (b *Broker) Restore(ctx context.Context) error { return b.restorer.Restore(ctx) }

// Maintain implements model.Maintainer. It maintains the queues known to have due work, and checks all queues every sweepEvery. Cluster nodes,
// queues and transmission streams are handled independently: a pass waits at most a second for any of them.
func (b *Broker) Maintain(ctx context.Context) (model.MaintenanceReport, error) {
	return b.maintainer.Maintain(ctx)
}

// Sweep checks queues in a few round trips, without opening readers. It returns those with work, marks those with nothing
// deliverable as asleep, and skips those that are off. If a queue does not exist, it returns its findings and an error that wraps
// broker.ErrUnknownEntity.
func (b *Broker) Sweep(ctx context.Context, queues []string) ([]string, error) {
	return b.sweeper.Sweep(ctx, queues)
}

// RewriteAfterRestarts has Redis rewrite its append-only file after each restart, until ctx ends, and logs a warning if Redis rejects that.
// After a power loss the file can hold half of a script's writes, which Redis would apply at its next restart.
func (b *Broker) RewriteAfterRestarts(ctx context.Context) { b.conn.RewriteAfterRestarts(ctx) }

// Activity returns the store of plugins' logs, failures and statistics.
func (b *Broker) Activity() *activitylog.Store { return activitylog.New(b.conn) }

// DialogArchive reads and moves ended conversations.
func (b *Broker) DialogArchive() *archive.Archive { return b.archive }

// BulkState returns the store of bulk actions. It is meant for package admin, which has their use cases.
func (b *Broker) BulkState() bulkstate.Store { return bulkstate.New(b.conn) }

// ReadHistory returns the latest r.Points points at r.Step, which must be a step of model.HistoryResolutions (ErrInvalid). Unknown queues have
// no traffic, and a queue that was deleted and created again starts without any.
func (b *Broker) ReadHistory(ctx context.Context, r model.HistoryResolution, queues ...string) (broker.TrafficHistory, error) {
	return b.trafficHistory.Read(ctx, r, queues)
}

// The types of JobHistory. They are for the packages admin and server, and their methods may change.
type (
	// ArchivedJob is a finished job on its way to or from the history.
	ArchivedJob = jobs.Archived
	// HistorySearch is a search of Redis and the history.
	HistorySearch = jobs.Search
)

// JobHistory copies, finds, reruns and forgets finished jobs.
func (b *Broker) JobHistory() *jobs.Jobs { return b.jobStore }

// WorkerReport is what the hosts know of one external worker on one queue.
type WorkerReport = hosts.WorkerReport

// ServerAddresses returns the address of every Redis server and Sentinel that b has connected to, so that a host can keep handlers away from them.
func (b *Broker) ServerAddresses() []netip.AddrPort {
	if b.line != nil {
		return b.line.Peers()
	}
	if embedded, err := netip.ParseAddrPort(strings.TrimPrefix(b.URL(), "redis://")); err == nil {
		return []netip.AddrPort{embedded}
	}
	return nil
}

// TokenRotation is the argument of RotateAccessToken. It is for package admin, and may change.
type TokenRotation = access.Rotation

// TokenUses records when secrets were last used, for package admin.
func (b *Broker) TokenUses() *access.Tokens { return b.tokens }

// SetSchedule creates or replaces a run-time schedule. Its next run time is kept unless the cron spec or time zone changes, and a paused
// one stays paused. If the name exists, guard, which may be nil, gets the schedule's present queue and can reject the change. Errors:
// broker.ErrScheduleOwner for the name of a config file's schedule, and those of a send.
func (b *Broker) SetSchedule(ctx context.Context, s broker.RuntimeSchedule, guard func(queue string) error) (created bool, err error) {
	return b.runtimeSchedules.Set(ctx, &s, guard)
}

// Wakes implements model.Waker.
func (b *Broker) Wakes(ctx context.Context, wake func(queue string)) error {
	return b.hub.Serve(ctx, wake)
}
