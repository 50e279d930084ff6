package remote

import "parley/api"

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

// Handler is an operation with the field of UseCases that serves it.
type Handler struct {
	Operation
	adapter
}

func bind(name string, field adapter, traits ...func(*Operation)) Handler {
	h := Handler{Operation{Name: name}, field}
	for _, apply := range traits {
		apply(&h.Operation)
	}
	return h
}

// Handlers returns every operation of u, in the order of the table.
func (u *UseCases) Handlers() []Handler { return u.bindings(unbound) }

// bindings is the table of all operations. TestTheWireKeepsItsNamesAndFields pins them.
func (u *UseCases) bindings(l local) []Handler {
	return []Handler{
		bind("Namespace", in0out1(&u.Namespace, l.Namespace)),
		bind("Target", in1out1(&u.Target, l.Target)),

		bind("Queues", in0out1(&u.Queues, l.Queues)),
		bind("Queue", in1out1(&u.Queue, l.Queue)),
		bind("MemoryUsage", in0out1(&u.MemoryUsage, l.MemoryUsage)),
		bind("SetQueueStatus", in2out1(&u.SetQueueStatus, l.SetQueueStatus), changes),
		bind("PlanPurge", in1out1(&u.PlanPurge, l.PlanPurge)),
		bind("Purge", in1out1(&u.Purge, l.Purge), changes),
		bind("PlanDeleteQueue", in1out1(&u.PlanDeleteQueue, l.PlanDeleteQueue)),
		bind("DeleteQueue", in1out1(&u.DeleteQueue, l.DeleteQueue), changes, finishes),

		bind("SendCopies", in1out1(&u.SendCopies, l.SendCopies), changes),
		bind("CheckNDJSON", in1out1(&u.CheckNDJSON, l.CheckNDJSON), largeForManage),
		bind("SendNDJSON", in1out1(&u.SendNDJSON, l.SendNDJSON), changes, largeForManage),
		bind("PeekEach", in2out1(&u.PeekEach, l.PeekEach)),
		bind("EditMessage", in1out1(&u.EditMessage, l.EditMessage), changes),

		bind("Message", in2out1(&u.Message, l.Message)),
		bind("DeadLetterMessage", in1out1(&u.DeadLetterMessage, l.DeadLetterMessage), changes),
		bind("DeleteMessage", in2out1(&u.DeleteMessage, l.DeleteMessage), changes),
		bind("CancelScheduled", in3out1(&u.CancelScheduled, l.CancelScheduled), changes, recorded),

		bind("Receive", in2out0(&u.Receive, l.Receive), changes, pauses),
		bind("Settle", in1out1(&u.Settle, l.Settle), changes),
		bind("SettleAll", in3out1(&u.SettleAll, l.SettleAll), changes, finishes),
		bind("Renew", in2out1(&u.Renew, l.Renew), changes),
		bind("RenewWithProgress", in3out1(&u.RenewWithProgress, l.RenewWithProgress), changes),

		bind("EachSession", in2out0(&u.EachSession, l.EachSession)),
		bind("SessionState", in2out1(&u.SessionState, l.SessionState)),
		bind("SetSessionState", in4out1(&u.SetSessionState, l.SetSessionState), changes, recorded),
		bind("ClearSessionState", in3out1(&u.ClearSessionState, l.ClearSessionState), changes, recorded),

		bind("Topics", in0out1(&u.Topics, l.Topics)),
		bind("Topic", in1out1(&u.Topic, l.Topic)),
		bind("Rules", in1out1(&u.Rules, l.Rules)),
		bind("Rule", in2out1(&u.Rule, l.Rule)),
		bind("TestRules", in2out1(&u.TestRules, l.TestRules)),

		bind("BeginDialog", in1out1(&u.BeginDialog, l.BeginDialog), changes),
		bind("SendOnDialog", in2out1(&u.SendOnDialog, l.SendOnDialog), changes),
		bind("EndDialog", in1out1(&u.EndDialog, l.EndDialog), changes, recorded),
		bind("SetTimer", in1out1(&u.SetTimer, l.SetTimer), changes),
		bind("MoveDialog", in1out1(&u.MoveDialog, l.MoveDialog), changes, recorded),
		bind("Endpoint", in1out1(&u.Endpoint, l.Endpoint)),
		bind("EachEndpoint", in2out0(&u.EachEndpoint, l.EachEndpoint)),
		bind("Dialog", in2out2(&u.Dialog, l.Dialog)),
		bind("RetainedMessages", in1out1(&u.RetainedMessages, l.RetainedMessages)),
		bind("ArchivedDialogs", in1out2(&u.ArchivedDialogs, l.ArchivedDialogs)),
		bind("Transcript", in1out1(&u.Transcript, l.Transcript)),
		bind("ForgetDialog", in1out1(&u.ForgetDialog, l.ForgetDialog), changes, finishes),

		bind("DeadLetter", in2out1(&u.DeadLetter, l.DeadLetter)),
		bind("DeadLetterState", in1out1(&u.DeadLetterState, l.DeadLetterState)),
		bind("EachDeadLetter", in2out1(&u.EachDeadLetter, l.EachDeadLetter)),
		bind("DeadLetterGroups", in1out1(&u.DeadLetterGroups, l.DeadLetterGroups)),
		bind("SearchDeadLetters", in1out1(&u.SearchDeadLetters, l.SearchDeadLetters)),
		bind("Resubmit", in1out1(&u.Resubmit, l.Resubmit), changes),
		bind("PlanResubmit", in2out1(&u.PlanResubmit, l.PlanResubmit)),
		bind("ResubmitJobs", in1out1(&u.ResubmitJobs, l.ResubmitJobs)),
		bind("RunResubmit", in2out2(&u.RunResubmit, l.RunResubmit), changes, pauses),

		bind("BulkActions", in0out1(&u.BulkActions, l.BulkActions)),
		bind("BulkAction", in1out1(&u.BulkAction, l.BulkAction)),
		bind("StartBulkAction", in2out1(&u.StartBulkAction, l.StartBulkAction), changes, pauses, recorded),
		bind("ResumeBulkAction", in2out1(&u.ResumeBulkAction, l.ResumeBulkAction), changes, pauses, recorded),
		bind("CancelBulkAction", in1out1(&u.CancelBulkAction, l.CancelBulkAction), changes, recorded),

		bind("StartJob", in3out1(&u.StartJob, l.StartJob), changes),
		bind("Job", in1out1(&u.Job, l.Job)),
		bind("JobWithSteps", in1out1(&u.JobWithSteps, l.JobWithSteps)),
		bind("JobFailures", in1out1(&u.JobFailures, l.JobFailures)),
		bind("WatchJob", in2out0(&u.WatchJob, l.WatchJob), follows),
		bind("JobOutput", in1out1(&u.JobOutput, l.JobOutput)),
		bind("FollowJobOutput", in2out0(&u.FollowJobOutput, l.FollowJobOutput), follows),
		bind("Jobs", in1out1(&u.Jobs, l.Jobs)),
		bind("SearchJobs", in1out1(&u.SearchJobs, l.SearchJobs)),
		bind("PreviewBulkJobs", in2out1(&u.PreviewBulkJobs, l.PreviewBulkJobs)),
		bind("SignalJob", in2out1(&u.SignalJob, l.SignalJob), changes, recorded),
		bind("CancelJob", in1out1(&u.CancelJob, l.CancelJob), changes),
		bind("ForceCancelJob", in1out1(&u.ForceCancelJob, l.ForceCancelJob), changes),
		bind("RetryJob", in1out1(&u.RetryJob, l.RetryJob), changes, recorded),
		bind("SupplyStepResult", in2out1(&u.SupplyStepResult, l.SupplyStepResult), changes, recorded),
		bind("ForceStepResult", in2out1(&u.ForceStepResult, l.ForceStepResult), changes, recorded),
		bind("JobCase", in1out1(&u.JobCase, l.JobCase)),
		bind("PlanRerun", in2out1(&u.PlanRerun, l.PlanRerun)),
		bind("RerunJob", in2out1(&u.RerunJob, l.RerunJob), changes, recorded),
		bind("ForgetJob", in1out1(&u.ForgetJob, l.ForgetJob), changes, recorded),
		bind("UpgradeJobs", in3out0(&u.UpgradeJobs, l.UpgradeJobs), changes, recorded, largeForManage),

		bind("SchedulePage", in1out2(&u.SchedulePage, l.SchedulePage)),
		bind("Schedule", in1out1(&u.Schedule, l.Schedule)),
		bind("SetSchedule", in1out2(&u.SetSchedule, l.SetSchedule), changes),
		bind("DeleteSchedule", in1out1(&u.DeleteSchedule, l.DeleteSchedule), changes),
		bind("PauseSchedule", in2out1(&u.PauseSchedule, l.PauseSchedule), changes),
		bind("RunSchedule", in1out1(&u.RunSchedule, l.RunSchedule), changes),
		bind("RemoveDefinition", in1out1(&u.RemoveDefinition, l.RemoveDefinition), changes),

		bind("AllDefinitions", in0out1(&u.AllDefinitions, l.AllDefinitions)),
		bind("Definition", in1out2(&u.Definition, l.Definition)),
		bind("PendingSettings", in1out1(&u.PendingSettings, l.PendingSettings)),
		bind("PreviewApply", in1out1(&u.PreviewApply, l.PreviewApply)),
		bind("PlanApply", in1out1(&u.PlanApply, l.PlanApply)),
		bind("Apply", in1out1(&u.Apply, l.Apply), changes, finishes, recorded),
		bind("Deployment", in1out1(&u.Deployment, l.Deployment)),
		bind("ModuleReferences", in0out1(&u.ModuleReferences, l.ModuleReferences)),
		bind("Module", in1out1(&u.Module, l.Module)),
		bind("StoreModule", in1out1(&u.StoreModule, l.StoreModule), changes, largeForManage),
		bind("ChangeDeployment", in2out1(&u.ChangeDeployment, l.ChangeDeployment), changes, recorded),

		bind("Plugins", in0out1(&u.Plugins, l.Plugins)),
		bind("SearchPlugins", in1out1(&u.SearchPlugins, l.SearchPlugins)),
		bind("Plugin", in1out1(&u.Plugin, l.Plugin)),
		bind("PluginLogs", in2out0(&u.PluginLogs, l.PluginLogs), follows),
		bind("PluginVersions", in1out1(&u.PluginVersions, l.PluginVersions)),
		bind("PluginTrial", in1out1(&u.PluginTrial, l.PluginTrial)),
		bind("RolloutStatus", in2out2(&u.RolloutStatus, l.RolloutStatus)),
		bind("CheckPluginName", in1out0(&u.CheckPluginName, l.CheckPluginName)),
		bind("IsOfTemplate", in1out1(&u.IsOfTemplate, l.IsOfTemplate)),
		bind("DeployPlugin", in2out1(&u.DeployPlugin, l.DeployPlugin), changes, largeForDeploy),
		bind("PromotePlugin", in2out1(&u.PromotePlugin, l.PromotePlugin), changes, recorded),
		bind("RollBackPlugin", in2out1(&u.RollBackPlugin, l.RollBackPlugin), changes, recorded),
		bind("PlanRelease", in1out1(&u.PlanRelease, l.PlanRelease)),
		bind("SwitchRelease", in1out1(&u.SwitchRelease, l.SwitchRelease), changes, largeForDeploy),
		bind("RollBackRelease", in1out1(&u.RollBackRelease, l.RollBackRelease), changes, recorded),
		bind("SetPluginValues", in1out1(&u.SetPluginValues, l.SetPluginValues), changes),
		bind("PlanDeletePlugin", in1out1(&u.PlanDeletePlugin, l.PlanDeletePlugin)),
		bind("DeletePlugin", in1out0(&u.DeletePlugin, l.DeletePlugin), changes, recorded),
		bind("ReplayDeadLetter", in1out1(&u.ReplayDeadLetter, l.ReplayDeadLetter), largeForManage),
		bind("TryPlugin", in1out1(&u.TryPlugin, l.tryPlugin), recorded),
		bind("PluginUsage", in1out1(&u.PluginUsage, l.PluginUsage)),

		bind("Hosts", in0out1(&u.Hosts, l.Hosts)),
		bind("Monitor", in0out1(&u.Monitor, l.Monitor)),
		bind("NamespaceIncidents", in0out1(&u.NamespaceIncidents, l.NamespaceIncidents)),
		bind("Audit", in1out1(&u.Audit, l.Audit)),
		bind("Repair", in1out1(&u.Repair, l.Repair), changes, recorded),
		bind("Databases", in0out1(&u.Databases, l.Databases)),
		bind("LiftFence", in1out1(&u.LiftFence, l.LiftFence), changes, recorded),
		bind("Events", in2out0(&u.Events, l.Events), follows),
		bind("Trace", in1out1(&u.Trace, l.Trace)),
		bind("Workers", in0out1(&u.Workers, l.Workers)),
	}
}
