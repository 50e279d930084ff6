package remote

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/host/config"
	"parley/internal/hostsettings"
)

// UseCases are what the commands that work with a token call. Each is the method of that name of local or of admin.Admin.
// A callback may return nothing, true to go on, or an error. Operation explains the tags.
type UseCases struct {
	Namespace func(context.Context) (string, error)
	Target    func(context.Context, string) (hostsettings.Target, error)

	Queues          func(context.Context) ([]api.Queue, error)
	Queue           func(context.Context, string) (api.Queue, error)
	MemoryUsage     func(context.Context) (api.MemoryUsage, error)
	SetQueueStatus  func(context.Context, string, broker.QueueStatus) (api.QueueStatus, error) `call:"changes"`
	PlanPurge       func(context.Context, api.PurgeRequest) (api.PurgePlan, error)
	Purge           func(context.Context, api.PurgePlan) (api.Purged, error) `call:"changes"`
	PlanDeleteQueue func(context.Context, api.DeleteQueueRequest) (api.DeleteQueuePlan, error)
	DeleteQueue     func(context.Context, api.DeleteQueuePlan) (api.QueueStatus, error) `call:"changes finishes"`

	SendCopies  func(context.Context, api.SendCopiesRequest) (api.Receipt, error)  `call:"changes"`
	CheckNDJSON func(context.Context, api.NDJSONRequest) (int, error)              `upload:"manage"`
	SendNDJSON  func(context.Context, api.NDJSONRequest) (api.BatchReceipt, error) `call:"changes" upload:"manage"`
	PeekEach    func(context.Context, api.PeekRequest, func(api.Message) bool) (api.Skipped, error)
	EditMessage func(context.Context, api.EditRequest) (api.Edited, error) `call:"changes"`

	ArchivedDialogs func(context.Context, api.ArchiveRequest) ([]api.ArchivedDialog, string, error)
	Transcript      func(context.Context, api.TranscriptRequest) (api.Transcript, error)

	DeadLetter        func(context.Context, string, int64) (api.Message, error)
	DeadLetterState   func(context.Context, *broker.Message) (broker.GroupState, error)
	EachDeadLetter    func(context.Context, api.DeadLettersRequest, func(api.Message) bool) (api.Skipped, error)
	DeadLetterGroups  func(context.Context, api.DeadLetterGroupsRequest) (api.DeadLetterGroups, error)
	SearchDeadLetters func(context.Context, api.DeadLetterSearchRequest) (api.DeadLetterSearch, error)
	Resubmit          func(context.Context, api.ResubmitRequest) ([]api.Resubmitted, error) `call:"changes"`
	PlanResubmit      func(context.Context, string, api.DeadLetterFilter) (api.ResubmitJob, error)
	ResubmitJobs      func(context.Context, string) ([]api.ResubmitJob, error)
	RunResubmit       func(context.Context, api.ResubmitJob, api.ResubmitOptions) (api.ResubmitJob, api.ResubmitSummary, error) `call:"changes pauses"`

	BulkActions      func(context.Context) ([]api.BulkAction, error)
	BulkAction       func(context.Context, string) (api.BulkAction, error)
	StartBulkAction  func(context.Context, api.BulkRequest, func(api.BulkAction)) (api.BulkAction, error) `call:"changes pauses recorded"`
	ResumeBulkAction func(context.Context, string, func(api.BulkAction)) (api.BulkAction, error)          `call:"changes pauses recorded"`
	CancelBulkAction func(context.Context, string) (api.BulkAction, error)                                `call:"changes recorded"`

	StartJob         func(context.Context, string, api.Outgoing, *api.Signal) (api.Job, error) `call:"changes"`
	Job              func(context.Context, api.JobRef) (api.Job, error)
	JobWithSteps     func(context.Context, api.JobRef) (api.Job, error)
	JobFailures      func(context.Context, api.JobRef) ([]api.PluginFailure, error)
	WatchJob         func(context.Context, api.JobRef, func(api.Job) error) error `call:"follows"`
	JobOutput        func(context.Context, api.JobOutputRequest) (api.JobOutputPage, error)
	FollowJobOutput  func(context.Context, api.JobOutputRequest, func(api.JobOutput) error) error `call:"follows"`
	Jobs             func(context.Context, api.JobsRequest) (api.JobPage, error)
	SearchJobs       func(context.Context, api.JobSearchRequest) (api.JobSearch, error)
	PreviewBulkJobs  func(context.Context, string, api.BulkJobsRequest) (api.BulkJobsPreview, error)
	SignalJob        func(context.Context, api.JobRef, api.Signal) (api.Job, error) `call:"changes recorded"`
	CancelJob        func(context.Context, api.JobRef) (api.Job, error)             `call:"changes"`
	ForceCancelJob   func(context.Context, api.JobRef) (api.Job, error)             `call:"changes"`
	RetryJob         func(context.Context, api.JobRef) (api.Job, error)             `call:"changes recorded"`
	SupplyStepResult func(context.Context, api.JobRef, []byte) (api.Job, error)     `call:"changes recorded"`
	ForceStepResult  func(context.Context, api.JobRef, []byte) (api.Job, error)     `call:"changes recorded"`
	PlanRerun        func(context.Context, api.JobRef, api.RerunOptions) (api.RerunPlan, error)
	RerunJob         func(context.Context, api.JobRef, api.RerunOptions) (api.Job, error)                     `call:"changes recorded"`
	ForgetJob        func(context.Context, api.JobRef) (api.ForgottenJobs, error)                             `call:"changes recorded"`
	UpgradeJobs      func(context.Context, api.UpgradeRequest, *Configured, func(api.JobUpgrade) error) error `call:"changes recorded" upload:"manage"`

	SchedulePage     func(context.Context, api.SchedulesRequest) ([]api.Schedule, string, error)
	Schedule         func(context.Context, string) (api.Schedule, error)
	SetSchedule      func(context.Context, broker.RuntimeSchedule) (api.Schedule, bool, error) `call:"changes"`
	DeleteSchedule   func(context.Context, string) (api.DefinitionRemoved, error)              `call:"changes"`
	PauseSchedule    func(context.Context, string, bool) (api.DefinitionRemoved, error)        `call:"changes"`
	RunSchedule      func(context.Context, string) (api.ScheduleRun, error)                    `call:"changes"`
	RemoveDefinition func(context.Context, broker.Ref) (api.DefinitionRemoved, error)          `call:"changes"`

	AllDefinitions   func(context.Context) (broker.Definitions, error)
	PendingSettings  func(context.Context, hostsettings.Report) ([]string, error)
	PreviewApply     func(context.Context, broker.Definitions) ([]api.Change, error)
	PlanApply        func(context.Context, broker.Definitions) (api.ApplyPlan, error)
	Apply            func(context.Context, api.ApplyPlan) ([]api.Change, error) `call:"changes finishes recorded"`
	Deployment       func(context.Context, string) (broker.Deployment, error)
	StoreModule      func(context.Context, []byte) (string, error)                                          `call:"changes" upload:"manage"`
	ChangeDeployment func(context.Context, broker.Deployment, broker.Deployment) (broker.Deployment, error) `call:"changes recorded"`

	Plugins          func(context.Context) ([]api.Plugin, error)
	Plugin           func(context.Context, api.PluginRequest) (api.PluginDetail, error)
	PluginLogs       func(context.Context, api.PluginLogsRequest, func(api.PluginLogLine) bool) error `call:"follows"`
	PluginVersions   func(context.Context, string) ([]api.PluginVersion, error)
	PluginTrial      func(context.Context, string) (api.Trial, error)
	RolloutStatus    func(context.Context, string, string) (api.Rollout, api.RolloutProgress, error)
	CheckPluginName  func(context.Context, string) error
	DeployPlugin     func(context.Context, api.DeployRequest, func(api.RolloutProgress)) (api.Rollout, error)   `call:"changes" upload:"deploy"`
	PromotePlugin    func(context.Context, api.PromoteRequest, func(api.RolloutProgress)) (api.Rollout, error)  `call:"changes recorded"`
	RollBackPlugin   func(context.Context, api.RollbackRequest, func(api.RolloutProgress)) (api.Rollout, error) `call:"changes recorded"`
	DeletePlugin     func(context.Context, string) error                                                        `call:"changes recorded"`
	ReplayDeadLetter func(context.Context, api.ReplayRequest) (admin.Replayed, error)                           `upload:"manage"`

	Events  func(context.Context, api.EventQuery, func(api.Event) bool) error `call:"follows"`
	Trace   func(context.Context, api.TraceRequest) ([]api.TraceStep, error)
	Workers func(context.Context) ([]api.Worker, error)
}

// Configured is a plugin of the caller's config file, with the values of its secrets.
type Configured struct {
	Plugin  config.Plugin
	Secrets map[string]string
}

// Operation says how a field of UseCases is called.
type Operation struct {
	Name     string
	Changes  bool           // if its answer is lost, its outcome is unknown
	Finishes bool           // it goes on if its caller disconnects, since half of it would be of no use
	Recorded bool           // it has no event of its own, so a host emits api_change
	Pauses   bool           // it can be resumed, so it ends early on a host that shuts down
	Follows  bool           // it may never end; a host that shuts down drops it, and the caller reconnects
	Uploader api.Permission // with this, its request may be as large as a module
}

// Operations returns all, in the order of the fields.
func Operations() (all []Operation) {
	for field := range reflect.TypeFor[UseCases]().Fields() {
		has := func(word string) bool { return slices.Contains(strings.Fields(field.Tag.Get("call")), word) }
		all = append(all, Operation{
			Name: field.Name, Uploader: api.Permission(field.Tag.Get("upload")),
			Changes: has("changes"), Finishes: has("finishes"), Recorded: has("recorded"), Pauses: has("pauses"), Follows: has("follows"),
		})
	}
	return all
}

// Path is that of the operation's route.
func (o *Operation) Path() string { return "/v1/commands/" + o.Name }

func (u *UseCases) function(o *Operation) reflect.Value {
	return reflect.ValueOf(u).Elem().FieldByName(o.Name)
}
