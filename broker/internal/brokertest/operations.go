package brokertest

import (
	"context"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// operations are the methods that no interface of the product has. Their contracts are in the comments of package redisbroker.
type operations interface {
	Receive(ctx context.Context, path string, opt model.ReceiveOptions) ([]model.Delivery, error)
	Settle(ctx context.Context, path, token string, s model.Settlement) (model.SettleResult, error)
	SettleMany(ctx context.Context, path string, many []model.TokenSettlement) ([]model.SettleResult, error)
	Renew(ctx context.Context, path, token string) (time.Time, error)

	List(ctx context.Context, path string, from int64, max int) ([]broker.Message, error)
	Resubmit(ctx context.Context, path string, seq int64) (model.Receipt, error)
	ResubmitEach(ctx context.Context, path string, seqs []int64, each func(seq int64, r model.Receipt, err error)) error
	Purge(ctx context.Context, path string) (int64, error)
	CommitDead(ctx context.Context, path string, m *broker.Message, state broker.GroupState, effects []model.Effect) error

	WalkDead(ctx context.Context, path string, w model.DeadLetterWalk, each func(*broker.Message) bool) error
	PlanResubmit(ctx context.Context, path string) (broker.ResubmitJob, error)
	ResubmitMany(ctx context.Context, job *broker.ResubmitJob, o model.ResubmitOptions, each func(seq int64, r model.Receipt, err error)) error
	ResubmitJobs(ctx context.Context, path string) ([]broker.ResubmitJob, error)
	Discard(ctx context.Context, path string, w model.DeadLetterWalk, letters int64) (int64, error)

	DeadLetterMessage(ctx context.Context, path string, seq int64, reason, description string) error
	Cancel(ctx context.Context, queue string, seqs ...int64) error
	DeleteMessage(ctx context.Context, path string, seq int64) error
	EditMessage(ctx context.Context, path string, seq int64, m broker.Outgoing) (model.Receipt, error)

	Sessions(ctx context.Context, queue string) ([]model.SessionInfo, error)
	SessionState(ctx context.Context, queue, session string) (broker.GroupState, error)
	SetSessionState(ctx context.Context, queue, session string, change broker.GroupState) error

	Timer(ctx context.Context, handle string, after time.Duration, cron, zone string, wait time.Duration) error
	Move(ctx context.Context, handle, group string, wait time.Duration) error

	Apply(ctx context.Context, defs broker.Definitions, dryRun bool) ([]model.Change, error)
	Restore(ctx context.Context) error
	Defined(ctx context.Context) (broker.Definitions, error)
	Remove(ctx context.Context, r broker.Ref) error
	Schedules(ctx context.Context) ([]broker.ScheduleInfo, error)
	PauseSchedule(ctx context.Context, name string, paused bool) error

	QueueNames(ctx context.Context) ([]string, error)
	Queue(ctx context.Context, name string) (broker.QueueInfo, error)
	SetStatus(ctx context.Context, name string, s broker.QueueStatus) error
	DeleteQueue(ctx context.Context, name string) error
	DeletePlanned(ctx context.Context, plan broker.PurgePlan, held bool) error
	PlanPurge(ctx context.Context, path string) (broker.PurgePlan, error)
	PurgePlanned(ctx context.Context, plan broker.PurgePlan) (int64, error)

	EachQueue(ctx context.Context, yield func(name string, q broker.QueueInfo, err error) bool) error

	Events(ctx context.Context, q broker.EventQuery, yield func(broker.Event) bool) error

	Measure(ctx context.Context) (model.Measures, error)
	ObserveScripts(f func(script string, took time.Duration))

	Audit(ctx context.Context, queues ...string) (broker.AuditReport, error)
	Repair(ctx context.Context, queues ...string) (broker.AuditReport, error)
}
