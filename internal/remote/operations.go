package remote

import (
	"reflect"

	"parley/api"
)

// Operation says how a use case is called.
type Operation struct {
	Name     string         // on the wire, so it never changes
	Changes  bool           // if its answer is lost, its outcome is unknown
	Finishes bool           // it goes on if its caller disconnects, since half of it would be of no use
	Recorded bool           // it has no event of its own, so a host emits api_change
	Pauses   bool           // it can be resumed, so it ends early on a host that shuts down
	Follows  bool           // it may never end; a host that shuts down drops it, and the caller reconnects
	Uploader api.Permission // with this, its request may be as large as a module
}

// Path is that of the operation's route.
func (o *Operation) Path() string { return "/v1/commands/" + o.Name }

func changes(o *Operation)        { o.Changes = true }
func finishes(o *Operation)       { o.Finishes = true }
func recorded(o *Operation)       { o.Recorded = true }
func pauses(o *Operation)         { o.Pauses = true }
func follows(o *Operation)        { o.Follows = true }
func largeForManage(o *Operation) { o.Uploader = api.PermissionManage }
func largeForDeploy(o *Operation) { o.Uploader = api.PermissionDeploy }

// binding ties an operation to its field of UseCases.
type binding struct {
	Operation
	field    reflect.Value // the codec takes the types of the arguments and results from it
	setLocal func()
}

// bind has the compiler check that the field and its implementation have one signature.
func bind[F any](name string, field *F, implementation F, traits ...func(*Operation)) binding {
	b := binding{Operation{Name: name}, reflect.ValueOf(field).Elem(), func() { *field = implementation }}
	for _, apply := range traits {
		apply(&b.Operation)
	}
	return b
}

// bindings is the table of all operations. TestTheWireKeepsItsNamesAndFields pins them.
func (u *UseCases) bindings(l local) []binding {
	return []binding{
		bind("Namespace", &u.Namespace, l.Namespace),
		bind("Target", &u.Target, l.Target),

		bind("Queues", &u.Queues, l.Queues),
		bind("Queue", &u.Queue, l.Queue),
		bind("MemoryUsage", &u.MemoryUsage, l.MemoryUsage),
		bind("SetQueueStatus", &u.SetQueueStatus, l.SetQueueStatus, changes),
		bind("PlanPurge", &u.PlanPurge, l.PlanPurge),
		bind("Purge", &u.Purge, l.Purge, changes),
		bind("PlanDeleteQueue", &u.PlanDeleteQueue, l.PlanDeleteQueue),
		bind("DeleteQueue", &u.DeleteQueue, l.DeleteQueue, changes, finishes),

		bind("SendCopies", &u.SendCopies, l.SendCopies, changes),
		bind("CheckNDJSON", &u.CheckNDJSON, l.CheckNDJSON, largeForManage),
		bind("SendNDJSON", &u.SendNDJSON, l.SendNDJSON, changes, largeForManage),
		bind("PeekEach", &u.PeekEach, l.PeekEach),
		bind("EditMessage", &u.EditMessage, l.EditMessage, changes),

		bind("Message", &u.Message, l.Message),
		bind("DeadLetterMessage", &u.DeadLetterMessage, l.DeadLetterMessage, changes),
		bind("DeleteMessage", &u.DeleteMessage, l.DeleteMessage, changes),
		bind("CancelScheduled", &u.CancelScheduled, l.CancelScheduled, changes, recorded),

		bind("Receive", &u.Receive, l.Receive, changes, pauses),
		bind("Settle", &u.Settle, l.Settle, changes),
		bind("SettleAll", &u.SettleAll, l.SettleAll, changes, finishes),
		bind("Renew", &u.Renew, l.Renew, changes),
		bind("RenewWithProgress", &u.RenewWithProgress, l.RenewWithProgress, changes),

		bind("EachSession", &u.EachSession, l.EachSession),
		bind("SessionState", &u.SessionState, l.SessionState),
		bind("SetSessionState", &u.SetSessionState, l.SetSessionState, changes, recorded),
		bind("ClearSessionState", &u.ClearSessionState, l.ClearSessionState, changes, recorded),

		bind("Topics", &u.Topics, l.Topics),
		bind("Topic", &u.Topic, l.Topic),
		bind("Rules", &u.Rules, l.Rules),
		bind("Rule", &u.Rule, l.Rule),
		bind("TestRules", &u.TestRules, l.TestRules),

		bind("BeginDialog", &u.BeginDialog, l.BeginDialog, changes),
		bind("SendOnDialog", &u.SendOnDialog, l.SendOnDialog, changes),
		bind("EndDialog", &u.EndDialog, l.EndDialog, changes, recorded),
		bind("SetTimer", &u.SetTimer, l.SetTimer, changes),
		bind("MoveDialog", &u.MoveDialog, l.MoveDialog, changes, recorded),
		bind("Endpoint", &u.Endpoint, l.Endpoint),
		bind("EachEndpoint", &u.EachEndpoint, l.EachEndpoint),
		bind("Dialog", &u.Dialog, l.Dialog),
		bind("RetainedMessages", &u.RetainedMessages, l.RetainedMessages),
		bind("ArchivedDialogs", &u.ArchivedDialogs, l.ArchivedDialogs),
		bind("Transcript", &u.Transcript, l.Transcript),

		bind("DeadLetter", &u.DeadLetter, l.DeadLetter),
		bind("DeadLetterState", &u.DeadLetterState, l.DeadLetterState),
		bind("EachDeadLetter", &u.EachDeadLetter, l.EachDeadLetter),
		bind("DeadLetterGroups", &u.DeadLetterGroups, l.DeadLetterGroups),
		bind("SearchDeadLetters", &u.SearchDeadLetters, l.SearchDeadLetters),
		bind("Resubmit", &u.Resubmit, l.Resubmit, changes),
		bind("PlanResubmit", &u.PlanResubmit, l.PlanResubmit),
		bind("ResubmitJobs", &u.ResubmitJobs, l.ResubmitJobs),
		bind("RunResubmit", &u.RunResubmit, l.RunResubmit, changes, pauses),

		bind("BulkActions", &u.BulkActions, l.BulkActions),
		bind("BulkAction", &u.BulkAction, l.BulkAction),
		bind("StartBulkAction", &u.StartBulkAction, l.StartBulkAction, changes, pauses, recorded),
		bind("ResumeBulkAction", &u.ResumeBulkAction, l.ResumeBulkAction, changes, pauses, recorded),
		bind("CancelBulkAction", &u.CancelBulkAction, l.CancelBulkAction, changes, recorded),

		bind("StartJob", &u.StartJob, l.StartJob, changes),
		bind("Job", &u.Job, l.Job),
		bind("JobWithSteps", &u.JobWithSteps, l.JobWithSteps),
		bind("JobFailures", &u.JobFailures, l.JobFailures),
		bind("WatchJob", &u.WatchJob, l.WatchJob, follows),
		bind("JobOutput", &u.JobOutput, l.JobOutput),
		bind("FollowJobOutput", &u.FollowJobOutput, l.FollowJobOutput, follows),
		bind("Jobs", &u.Jobs, l.Jobs),
		bind("SearchJobs", &u.SearchJobs, l.SearchJobs),
		bind("PreviewBulkJobs", &u.PreviewBulkJobs, l.PreviewBulkJobs),
		bind("SignalJob", &u.SignalJob, l.SignalJob, changes, recorded),
		bind("CancelJob", &u.CancelJob, l.CancelJob, changes),
		bind("ForceCancelJob", &u.ForceCancelJob, l.ForceCancelJob, changes),
		bind("RetryJob", &u.RetryJob, l.RetryJob, changes, recorded),
		bind("SupplyStepResult", &u.SupplyStepResult, l.SupplyStepResult, changes, recorded),
		bind("ForceStepResult", &u.ForceStepResult, l.ForceStepResult, changes, recorded),
		bind("PlanRerun", &u.PlanRerun, l.PlanRerun),
		bind("RerunJob", &u.RerunJob, l.RerunJob, changes, recorded),
		bind("ForgetJob", &u.ForgetJob, l.ForgetJob, changes, recorded),
		bind("UpgradeJobs", &u.UpgradeJobs, l.UpgradeJobs, changes, recorded, largeForManage),

		bind("SchedulePage", &u.SchedulePage, l.SchedulePage),
		bind("Schedule", &u.Schedule, l.Schedule),
		bind("SetSchedule", &u.SetSchedule, l.SetSchedule, changes),
		bind("DeleteSchedule", &u.DeleteSchedule, l.DeleteSchedule, changes),
		bind("PauseSchedule", &u.PauseSchedule, l.PauseSchedule, changes),
		bind("RunSchedule", &u.RunSchedule, l.RunSchedule, changes),
		bind("RemoveDefinition", &u.RemoveDefinition, l.RemoveDefinition, changes),

		bind("AllDefinitions", &u.AllDefinitions, l.AllDefinitions),
		bind("Definition", &u.Definition, l.Definition),
		bind("UpgradeFormat", &u.UpgradeFormat, l.UpgradeFormat, changes, finishes, recorded),
		bind("PendingSettings", &u.PendingSettings, l.PendingSettings),
		bind("PreviewApply", &u.PreviewApply, l.PreviewApply),
		bind("PlanApply", &u.PlanApply, l.PlanApply),
		bind("Apply", &u.Apply, l.Apply, changes, finishes, recorded),
		bind("Deployment", &u.Deployment, l.Deployment),
		bind("StoreModule", &u.StoreModule, l.StoreModule, changes, largeForManage),
		bind("ChangeDeployment", &u.ChangeDeployment, l.ChangeDeployment, changes, recorded),

		bind("Plugins", &u.Plugins, l.Plugins),
		bind("Plugin", &u.Plugin, l.Plugin),
		bind("PluginLogs", &u.PluginLogs, l.PluginLogs, follows),
		bind("PluginVersions", &u.PluginVersions, l.PluginVersions),
		bind("PluginTrial", &u.PluginTrial, l.PluginTrial),
		bind("RolloutStatus", &u.RolloutStatus, l.RolloutStatus),
		bind("CheckPluginName", &u.CheckPluginName, l.CheckPluginName),
		bind("DeployPlugin", &u.DeployPlugin, l.DeployPlugin, changes, largeForDeploy),
		bind("PromotePlugin", &u.PromotePlugin, l.PromotePlugin, changes, recorded),
		bind("RollBackPlugin", &u.RollBackPlugin, l.RollBackPlugin, changes, recorded),
		bind("DeletePlugin", &u.DeletePlugin, l.DeletePlugin, changes, recorded),
		bind("ReplayDeadLetter", &u.ReplayDeadLetter, l.ReplayDeadLetter, largeForManage),

		bind("Hosts", &u.Hosts, l.Hosts),
		bind("Monitor", &u.Monitor, l.Monitor),
		bind("NamespaceIncidents", &u.NamespaceIncidents, l.NamespaceIncidents),
		bind("Audit", &u.Audit, l.Audit),
		bind("Repair", &u.Repair, l.Repair, changes, recorded),
		bind("Databases", &u.Databases, l.Databases),
		bind("LiftFence", &u.LiftFence, l.LiftFence, changes, recorded),
		bind("Events", &u.Events, l.Events, follows),
		bind("Trace", &u.Trace, l.Trace),
		bind("Workers", &u.Workers, l.Workers),
	}
}

// Handler is an operation with the function that serves it.
type Handler struct {
	Operation
	function reflect.Value
}

// Handlers returns every operation of u, in the order of the table.
func (u *UseCases) Handlers() []Handler {
	var all []Handler
	for _, b := range u.bindings(unbound) {
		all = append(all, Handler{b.Operation, b.field})
	}
	return all
}
