package tracing

import (
	"go.opentelemetry.io/otel/attribute"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
)

// This file holds every name that a query or an alert may depend on. docs/reference/metrics.md explains them.

// metricNames are the metrics.
var metricNames = struct {
	Attempts, ProcessDuration, HandlerDuration, SettleDuration, Fuel, LeaseLosses              string
	QueueMessages, QueueAge, QueueArrivals, QueueConversations, QueueOff, QueueReaders         string
	QueueFenced, QueueHeldBack                                                                 string
	QueueTransmission, QueueBlocked, QueueTimers, DeadLetters, DeadAge, DeadAdded, DeadReasons string
	QueueReady, Readers, ReadersMax, ReadersStarted, ReadersLimited, Running                   string
	Turns, Activation, Instances, Spares, CompileDuration                                      string
	Hosts, RedisUp, RedisMasterUp, RedisMemory, RedisLimit, ScriptDuration, Dropped, Build     string
	DatabaseUp, PendingReceipts, OutboxLag, OutboxStuck, RewoundQueues, FenceIsLate            string
	RequestDuration, WebhookRejections, QueueJobs, JobDuration                                 string
	QueueRateLimit, ReloadFailed, ExportFails, HostDifferences, WithdrawnJobs, Unanswered      string
	QueueFull, QueueStalled, QueuePaused, QueueExpired, QueueLosing, UnsentRuns, Unrouted      string
	CallDuration, StatementDuration, WorkflowSteps, JobsEvicted, JobsFailed                    string
	Deliveries, TypeDeliveries, TypeDuration, SentMessages, ConsumedMessages, SendDuration     string
	ProcessMemory, ProcessCPU, ProcessUptime                                                   string
	TemplatePlugins, RateLimitBacklog, ScheduleBlocked, LastJobFailed                          string
	PoolConnections, PoolLimit, PoolWaiters, QueueWait                                         string
}{
	RequestDuration:    "http.server.request.duration",
	CallDuration:       "http.client.request.duration",
	StatementDuration:  "db.client.operation.duration",
	WebhookRejections:  "parley.webhook.rejections",
	Attempts:           "parley.attempts",
	Deliveries:         "parley.deliveries",
	TypeDeliveries:     "parley.message_type.deliveries",
	TypeDuration:       "parley.message_type.duration",
	SentMessages:       "messaging.client.sent.messages",
	ConsumedMessages:   "messaging.client.consumed.messages",
	SendDuration:       "messaging.client.operation.duration",
	ProcessMemory:      "process.memory.usage",
	ProcessCPU:         "process.cpu.time",
	ProcessUptime:      "process.uptime",
	PoolConnections:    "parley.database.connections",
	PoolLimit:          "parley.database.connections.max",
	PoolWaiters:        "parley.database.connections.waiting",
	ProcessDuration:    "messaging.process.duration",
	HandlerDuration:    "parley.handler.duration",
	SettleDuration:     "parley.settle.duration",
	Fuel:               "parley.fuel",
	LeaseLosses:        "parley.lease.losses",
	QueueMessages:      "parley.queue.messages",
	QueueWait:          "parley.queue.wait.duration",
	QueueAge:           "parley.queue.messages.age",
	QueueArrivals:      "parley.queue.arrivals",
	QueueConversations: "parley.queue.conversations",
	QueueOff:           "parley.queue.off",
	QueueReaders:       "parley.queue.readers",
	QueueTransmission:  "parley.queue.transmission",
	QueueFenced:        "parley.queue.fenced",
	QueueHeldBack:      "parley.queue.held_back",
	QueueBlocked:       "parley.queue.maintenance.blocked",
	UnsentRuns:         "parley.schedule.runs.unsent",
	QueueTimers:        "parley.queue.timers",
	DeadLetters:        "parley.queue.dead_letters",
	DeadAge:            "parley.queue.dead_letters.age",
	DeadAdded:          "parley.queue.dead_letters.added",
	DeadReasons:        "parley.queue.dead_letters.reasons",
	QueueRateLimit:     "parley.queue.rate_limit",
	RateLimitBacklog:   "parley.queue.rate_limit.backlog",
	TemplatePlugins:    "parley.template.plugins",
	ScheduleBlocked:    "parley.schedule.blocked",
	LastJobFailed:      "parley.queue.jobs.last_failed",
	ReloadFailed:       "parley.reload.failed",
	ExportFails:        "parley.telemetry.export.failing",
	HostDifferences:    "parley.hosts.differences",
	WithdrawnJobs:      "parley.queue.jobs.withdrawn",
	QueueStalled:       "parley.queue.stalled",
	QueuePaused:        "parley.queue.paused",
	QueueExpired:       "parley.queue.messages.expired",
	Unrouted:           "parley.topic.messages.unrouted",
	QueueLosing:        "parley.queue.losing",
	QueueFull:          "parley.queue.full",
	Unanswered:         "parley.queue.requests.unanswered",
	JobsEvicted:        "parley.queue.jobs.evicted",
	JobsFailed:         "parley.jobs.failed",
	QueueJobs:          "parley.queue.jobs",
	WorkflowSteps:      "parley.workflow.steps",
	JobDuration:        "parley.job.duration",
	QueueReady:         "parley.queue.ready",
	Readers:            "parley.readers",
	ReadersMax:         "parley.readers.max",
	ReadersStarted:     "parley.readers.started",
	ReadersLimited:     "parley.readers.limited",
	Running:            "parley.attempts.running",
	Turns:              "parley.turns",
	Activation:         "parley.activation",
	Instances:          "parley.instances",
	Spares:             "parley.instances.spare",
	CompileDuration:    "parley.plugin.compile.duration",
	Hosts:              "parley.hosts",
	RedisUp:            "parley.redis.up",
	RedisMasterUp:      "parley.redis.master.up",
	RedisMemory:        "parley.redis.memory",
	RedisLimit:         "parley.redis.memory.limit",
	ScriptDuration:     "parley.redis.script.duration",
	Dropped:            "parley.telemetry.dropped",
	DatabaseUp:         "parley.database.up",
	RewoundQueues:      "parley.database.queues.rewound",
	FenceIsLate:        "parley.database.fence.late",
	PendingReceipts:    "parley.database.receipts.pending",
	OutboxLag:          "parley.outbox.lag",
	OutboxStuck:        "parley.outbox.stuck",
	Build:              "parley.build.info",
}

// attr are the attributes of spans, of their events and links, and of metrics.
var attr = struct {
	ServiceName, ServiceNamespace, ServiceInstance, ServiceVersion  attribute.Key // resource attributes
	System, OperationType, OperationName, Destination               attribute.Key
	MessageID, Conversation, BatchCount, BodySize, ErrorType        attribute.Key
	Namespace, SequenceNumber, SessionID, MessageType, Unrouted     attribute.Key
	Outcome, Attempt, DeliveryCount, Uncertain, Error, Trap, Fuel   attribute.Key
	Malformed, Step, Setting, Target, TerminalFailure               attribute.Key
	Reader, Plugin, PluginDigest, LinesLeftOut, Link, State, Reason attribute.Key
	LogMessage, LogSeverity, LogStream, TelemetryDropped            attribute.Key
	MetricOverflow, DestinationTemplate                             attribute.Key
	Server, Script, Trial, Version, Webhook                         attribute.Key
	ExceptionType, ExceptionMessage, ExceptionStack                 attribute.Key
	Method, Scheme, Port, HTTPStatus, Route                         attribute.Key
	Database, DBSystem, DBOperation, DBQuery, DBStatus              attribute.Key
	QueueWait, HandlerDuration, SettleDuration                      attribute.Key
	Subscription, ConversationHandle, ErrorCode, Path               attribute.Key
	ConversationGroup                                               attribute.Key
}{
	ServiceName:      semconv.ServiceNameKey,
	ServiceInstance:  semconv.ServiceInstanceIDKey,
	ServiceVersion:   semconv.ServiceVersionKey,
	ServiceNamespace: semconv.ServiceNamespaceKey,
	System:           semconv.MessagingSystemKey,
	OperationType:    semconv.MessagingOperationTypeKey,
	OperationName:    semconv.MessagingOperationNameKey,
	Destination:      semconv.MessagingDestinationNameKey,
	MessageID:        semconv.MessagingMessageIDKey,
	Conversation:     semconv.MessagingMessageConversationIDKey,
	BatchCount:       semconv.MessagingBatchMessageCountKey,
	BodySize:         semconv.MessagingMessageBodySizeKey,
	ErrorType:        semconv.ErrorTypeKey,
	Namespace:        "parley.namespace",
	SequenceNumber:   "parley.sequence_number",
	Unrouted:         "parley.unrouted",
	Step:             "parley.workflow.step",
	SessionID:        "parley.session_id",
	MessageType:      "parley.message_type",
	Outcome:          "parley.outcome",
	TerminalFailure:  "parley.terminal_failure",
	Attempt:          "parley.attempt",
	DeliveryCount:    "parley.delivery_count",
	Uncertain:        "parley.uncertain",
	Error:            "parley.error",
	Trap:             "parley.trap",
	Fuel:             "parley.fuel",
	Malformed:        "parley.malformed_context",
	Reader:           "parley.reader",
	Plugin:           "parley.plugin",
	PluginDigest:     "parley.plugin.digest",
	LinesLeftOut:     "parley.log_lines_left_out",
	Link:             "parley.link",
	State:            "parley.state",
	Setting:          "parley.setting",
	Target:           "parley.target",
	Reason:           "parley.reason",
	Server:           semconv.ServerAddressKey,
	Port:             semconv.ServerPortKey,
	Scheme:           semconv.URLSchemeKey,
	Method:           semconv.HTTPRequestMethodKey,
	HTTPStatus:       semconv.HTTPResponseStatusCodeKey,
	Route:            semconv.HTTPRouteKey,
	Database:         "parley.database",
	DBSystem:         semconv.DBSystemNameKey,
	DBOperation:      semconv.DBOperationNameKey,
	DBQuery:          semconv.DBQueryTextKey,
	DBStatus:         semconv.DBResponseStatusCodeKey,
	ExceptionType:    semconv.ExceptionTypeKey,
	ExceptionMessage: semconv.ExceptionMessageKey,
	ExceptionStack:   semconv.ExceptionStacktraceKey,
	Webhook:          "parley.webhook",
	Script:           "parley.script",
	Version:          "parley.version",
	Trial:            "parley.trial",
	LogMessage:       "log.message",
	LogSeverity:      "log.severity",
	LogStream:        "log.stream",
	TelemetryDropped: "parley.telemetry_dropped",
	MetricOverflow:   "otel.metric.overflow",

	QueueWait:           attribute.Key(metricNames.QueueWait),
	HandlerDuration:     attribute.Key(metricNames.HandlerDuration),
	SettleDuration:      attribute.Key(metricNames.SettleDuration),
	DestinationTemplate: semconv.MessagingDestinationTemplateKey,
	Subscription:        semconv.MessagingDestinationSubscriptionNameKey,
	ConversationHandle:  "parley.conversation_handle",
	ConversationGroup:   "parley.conversation_group",
	ErrorCode:           "parley.error_code",
	Path:                semconv.URLPathKey,
}

// lineNames maps log attribute names to the matching span attribute names.
var lineNames = map[attribute.Key]attribute.Key{
	"queue": attr.Destination, "message_id": attr.MessageID, "sequence_number": attr.SequenceNumber, "plugin": attr.Plugin, "attempt": attr.Attempt,
	"stream": attr.LogStream,
}
