package remote

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/hidden/inadmin"
	"parley/internal/model"
)

// UseCases are what the commands that work with a token call. The table in operations.go binds each to its name on the wire.
// A callback may return nothing, true to go on, or an error.
type UseCases struct {
	Namespace func(context.Context) (string, error)
	Target    func(context.Context, string) (hostsettings.Target, error)

	Queues          func(context.Context) ([]api.Queue, error)
	Queue           func(context.Context, string) (api.Queue, error)
	MemoryUsage     func(context.Context) (api.MemoryUsage, error)
	SetQueueStatus  func(context.Context, string, broker.QueueStatus) (api.QueueStatus, error)
	PlanPurge       func(context.Context, api.PurgeRequest) (api.PurgePlan, error)
	Purge           func(context.Context, api.PurgePlan) (api.Purged, error)
	PlanDeleteQueue func(context.Context, api.DeleteQueueRequest) (api.DeleteQueuePlan, error)
	DeleteQueue     func(context.Context, api.DeleteQueuePlan) (api.QueueStatus, error)

	SendCopies  func(context.Context, api.SendCopiesRequest) (api.Receipt, error)
	CheckNDJSON func(context.Context, api.NDJSONRequest) (int, error)
	SendNDJSON  func(context.Context, api.NDJSONRequest) (api.BatchReceipt, error)
	PeekEach    func(context.Context, api.PeekRequest, func(api.Message) bool) (api.Skipped, error)
	EditMessage func(context.Context, api.EditRequest) (api.Edited, error)

	Message           func(context.Context, string, int64) (api.Message, error)
	DeadLetterMessage func(context.Context, api.DeadLetterMessageRequest) (api.MessageRemoved, error)
	DeleteMessage     func(context.Context, string, int64) (api.MessageRemoved, error)
	CancelScheduled   func(context.Context, string, []int64, string) ([]api.MessageRemoved, error)

	Receive           func(context.Context, api.ReceiveRequest, func([]api.Message) error) error
	Settle            func(context.Context, api.SettleRequest) (api.Settled, error)
	SettleAll         func(context.Context, string, []string, api.Settlement) ([]error, error)
	Renew             func(context.Context, string, string) (api.Settled, error)
	RenewWithProgress func(context.Context, string, string, []byte) (api.Settled, error)

	EachSession       func(context.Context, string, func(api.Session) bool) error
	SessionState      func(context.Context, string, string) ([]api.SessionState, error)
	SetSessionState   func(context.Context, string, string, string, []byte) (api.SessionStateChanged, error)
	ClearSessionState func(context.Context, string, string, []string) (api.SessionStateChanged, error)

	Topics    func(context.Context) ([]api.Topic, error)
	Topic     func(context.Context, string) (api.Topic, error)
	Rules     func(context.Context, string) ([]api.Rule, error)
	Rule      func(context.Context, string, string) (api.Rule, error)
	TestRules func(context.Context, string, api.Outgoing) ([]api.RuleVerdict, error)

	BeginDialog      func(context.Context, api.BeginDialogRequest) (api.Endpoint, error)
	SendOnDialog     func(context.Context, string, api.Outgoing) (api.Receipt, error)
	EndDialog        func(context.Context, api.EndDialogRequest) (api.DialogEnded, error)
	SetTimer         func(context.Context, api.TimerRequest) (api.Timer, error)
	MoveDialog       func(context.Context, api.MoveDialogRequest) (api.Endpoint, error)
	Endpoint         func(context.Context, string) (api.Endpoint, error)
	EachEndpoint     func(context.Context, api.EndpointFilter, func(api.Endpoint) bool) error
	Dialog           func(context.Context, string, int) (_ api.Dialog, isScoped bool, _ error)
	RetainedMessages func(context.Context, string) ([]api.RetainedMessage, error)
	ArchivedDialogs  func(context.Context, api.ArchiveRequest) ([]api.ArchivedDialog, string, error)
	Transcript       func(context.Context, api.TranscriptRequest) (api.Transcript, error)
	ForgetDialog     func(context.Context, string) (api.ForgottenDialog, error)

	DeadLetter        func(context.Context, string, int64) (api.Message, error)
	DeadLetterState   func(context.Context, *broker.Message) (broker.GroupState, error)
	EachDeadLetter    func(context.Context, api.DeadLettersRequest, func(api.Message) bool) (api.Skipped, error)
	DeadLetterGroups  func(context.Context, api.DeadLetterGroupsRequest) (api.DeadLetterGroups, error)
	SearchDeadLetters func(context.Context, api.DeadLetterSearchRequest) (api.DeadLetterSearch, error)
	Resubmit          func(context.Context, api.ResubmitRequest) ([]api.Resubmitted, error)
	PlanResubmit      func(context.Context, string, api.DeadLetterFilter) (api.ResubmitJob, error)
	ResubmitJobs      func(context.Context, string) ([]api.ResubmitJob, error)
	RunResubmit       func(context.Context, api.ResubmitJob, api.ResubmitOptions) (api.ResubmitJob, api.ResubmitSummary, error)

	BulkActions      func(context.Context) ([]api.BulkAction, error)
	BulkAction       func(context.Context, string) (api.BulkAction, error)
	StartBulkAction  func(context.Context, api.BulkRequest, func(api.BulkAction)) (api.BulkAction, error)
	ResumeBulkAction func(context.Context, string, func(api.BulkAction)) (api.BulkAction, error)
	CancelBulkAction func(context.Context, string) (api.BulkAction, error)

	StartJob         func(context.Context, string, api.Outgoing, *api.Signal) (api.Job, error)
	Job              func(context.Context, api.JobRef) (api.Job, error)
	JobWithSteps     func(context.Context, api.JobRef) (api.Job, error)
	JobFailures      func(context.Context, api.JobRef) ([]api.PluginFailure, error)
	WatchJob         func(context.Context, api.JobRef, func(api.Job) error) error
	JobOutput        func(context.Context, api.JobOutputRequest) (api.JobOutputPage, error)
	FollowJobOutput  func(context.Context, api.JobOutputRequest, func(api.JobOutput) error) error
	Jobs             func(context.Context, api.JobsRequest) (api.JobPage, error)
	SearchJobs       func(context.Context, api.JobSearchRequest) (api.JobSearch, error)
	PreviewBulkJobs  func(context.Context, string, api.BulkJobsRequest) (api.BulkJobsPreview, error)
	SignalJob        func(context.Context, api.JobRef, api.Signal) (api.Job, error)
	CancelJob        func(context.Context, api.JobRef) (api.Job, error)
	ForceCancelJob   func(context.Context, api.JobRef) (api.Job, error)
	RetryJob         func(context.Context, api.JobRef) (api.Job, error)
	SupplyStepResult func(context.Context, api.JobRef, []byte) (api.Job, error)
	ForceStepResult  func(context.Context, api.JobRef, []byte) (api.Job, error)
	JobCase          func(context.Context, api.JobRef) (string, error)
	PlanRerun        func(context.Context, api.JobRef, api.RerunOptions) (api.RerunPlan, error)
	RerunJob         func(context.Context, api.JobRef, api.RerunOptions) (api.Job, error)
	ForgetJob        func(context.Context, api.JobRef) (api.ForgottenJobs, error)
	UpgradeJobs      func(context.Context, api.UpgradeRequest, *Configured, func(api.JobUpgrade) error) error

	SchedulePage     func(context.Context, api.SchedulesRequest) ([]api.Schedule, string, error)
	Schedule         func(context.Context, string) (api.Schedule, error)
	SetSchedule      func(context.Context, broker.RuntimeSchedule) (api.Schedule, bool, error)
	DeleteSchedule   func(context.Context, string) (api.DefinitionRemoved, error)
	PauseSchedule    func(context.Context, string, bool) (api.DefinitionRemoved, error)
	RunSchedule      func(context.Context, string) (api.ScheduleRun, error)
	RemoveDefinition func(context.Context, broker.Ref) (api.DefinitionRemoved, error)

	AllDefinitions   func(context.Context) (broker.Definitions, error)
	Definition       func(context.Context, broker.Ref) (_ broker.Definitions, usedBy []string, _ error)
	PendingSettings  func(context.Context, hostsettings.Report) ([]string, error)
	PreviewApply     func(context.Context, broker.Definitions) ([]api.Change, error)
	PlanApply        func(context.Context, broker.Definitions) (api.ApplyPlan, error)
	Apply            func(context.Context, api.ApplyPlan) ([]api.Change, error)
	Deployment       func(context.Context, string) (model.Deployment, error)
	ModuleReferences func(context.Context) ([]model.ModuleReference, error)
	Module           func(context.Context, string) ([]byte, error)
	StoreModule      func(context.Context, []byte) (string, error)
	ChangeDeployment func(context.Context, model.Deployment, model.Deployment) (model.Deployment, error)

	Plugins          func(context.Context) ([]api.Plugin, error)
	SearchPlugins    func(context.Context, api.PluginQuery) (api.PluginPage, error)
	Plugin           func(context.Context, api.PluginRequest) (api.PluginDetail, error)
	PluginLogs       func(context.Context, api.PluginLogsRequest, func(api.PluginLogLine) bool) error
	PluginVersions   func(context.Context, string) ([]api.PluginVersion, error)
	PluginTrial      func(context.Context, string) (api.Trial, error)
	RolloutStatus    func(context.Context, string, string) (api.Rollout, api.RolloutProgress, error)
	CheckPluginName  func(context.Context, string) error
	IsOfTemplate     func(context.Context, string) (bool, error)
	DeployPlugin     func(context.Context, api.DeployRequest, func(api.RolloutProgress)) (api.Rollout, error)
	PromotePlugin    func(context.Context, api.PromoteRequest, func(api.RolloutProgress)) (api.Rollout, error)
	RollBackPlugin   func(context.Context, api.RollbackRequest, func(api.RolloutProgress)) (api.Rollout, error)
	PlanRelease      func(context.Context, Project) (ProjectPlan, error)
	SwitchRelease    func(context.Context, api.ReleaseRequest) (api.Release, error)
	RollBackRelease  func(context.Context, api.ReleaseRollbackRequest) (api.Release, error)
	SetPluginValues  func(context.Context, api.PluginValuesRequest) (api.PluginValues, error)
	PlanDeletePlugin func(context.Context, string) (api.PluginDeletion, error)
	DeletePlugin     func(context.Context, string) error
	ReplayDeadLetter func(context.Context, api.ReplayRequest) (inadmin.Replayed, error)
	TryPlugin        func(context.Context, api.TryRequest) (inadmin.Replayed, error)
	PluginUsage      func(context.Context, api.UsageRequest) (api.UsagePage, error)

	Hosts              func(context.Context) ([]api.Host, error)
	Monitor            func(context.Context) ([]api.QueueMonitor, error)
	NamespaceIncidents func(context.Context) ([]api.Incident, error)
	Audit              func(context.Context, []string) (broker.AuditReport, error)
	Repair             func(context.Context, []string) (broker.AuditReport, error)
	Databases          func(context.Context) ([]api.Database, error)
	LiftFence          func(context.Context, string) (api.FenceLifted, error)
	Events             func(context.Context, api.EventQuery, func(api.Event) bool) error
	Trace              func(context.Context, api.TraceRequest) ([]api.TraceStep, error)
	Workers            func(context.Context) ([]api.Worker, error)
}

// Configured is a plugin of the caller's config file, with the values of its secrets.
type Configured struct {
	Plugin  config.Plugin
	Secrets map[string]string
}
