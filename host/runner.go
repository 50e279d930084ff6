package host

import (
	"context"
	"io"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"parley/internal/model"
	"parley/internal/workflow"
)

// Runner runs one plugin. Run is safe for concurrent use: each call has an instance of its own while it runs.
type Runner interface {
	// Run makes one attempt at inv.Unit and says how it ended. It returns within the plugin's wall time limit plus
	// 100 ms, or twice that when an instance had to be started, and earlier when ctx ends (then the verdict is VerdictRelease
	// unless the handler had finished). It never panics and never keeps anything of inv after it returns.
	Run(ctx context.Context, inv *Invocation) Result
	// Digest is the sha256 of the module, in hexadecimal.
	Digest() string
	// Close frees compiled code and idle instances. Runs in flight end first.
	Close(ctx context.Context) error
}

// Invocation is what a Runner needs for one attempt.
type Invocation struct {
	Queue   string
	Unit    *model.Unit
	Attempt int          // 1 for the first delivery; postponed attempts count too
	Trace   TraceContext // of the attempt's span; nil when tracing is off
	Digest  string       // of the module that runs the attempt; see Versioned
	Now     func() time.Time
	Effects EffectChecker

	Start      time.Time // of the attempt, where the queue wait of its messages ends
	Load       *Load     // of the plugin on this host; may be nil
	TracePaths bool      // as in PluginConfig

	Clock  func() time.Time // the time that the handler reads; nil: Now
	Random io.Reader        // the random bytes that the handler reads; nil: those of the system

	FairKey   string                // the unit's fairness key as PROPERTY=VALUE, for a runner that calls out, on a fair queue; else ""
	Namespace string                // part of idempotency keys
	HTTP      model.HTTPInterceptor // nil: calls are sent
	SQL       model.SQL             // the attempt's database transaction; nil: it has none
	Progress  func([]byte)          // gets what ReportProgress accepts; nil: it is dropped
	Output    func([]byte)          // gets what AppendOutput accepts, one call at a time, and must not keep it; nil: it is dropped
	Recorder  Recorder              // gets the handler's log lines; nil: only the host's log does
	Workflow  *workflow.Call        // lets the handler of a job run as a workflow; nil: it cannot

	// IsLastAttempt reports whether a rollback of the unit could dead-letter a message or turn the queue OFF. nil: it always could.
	IsLastAttempt func(context.Context, *model.Unit) bool

	// ReportsCommits says that the caller honours Result.OnCommit. Otherwise the verdict is final.
	ReportsCommits bool

	// Draining is closed when the reader stops receiving. A Database then releases a unit that still waits for a connection. It may be nil.
	Draining <-chan struct{}
}

// Key returns the idempotency key for an action of message i of the unit. See model.IdempotencyKey.
func (inv *Invocation) Key(i int, label string) string {
	return model.IdempotencyKey(inv.Namespace, inv.Unit.Messages[i].UID(inv.Queue), label)
}

// Traceparent is the W3C context of the attempt's span, "" when tracing is off.
func (inv *Invocation) Traceparent() string {
	if inv.Trace == nil {
		return ""
	}
	return inv.Trace.Traceparent()
}

// TraceContext is the part of an AttemptSpan that a Runner needs. Few handlers ask for it, so it is formatted on demand.
type TraceContext interface {
	// Traceparent returns the context as a W3C traceparent header value.
	Traceparent() string
}

// ContextCarrier is implemented by a TraceContext that can put its span into a context.Context, for handlers written in Go.
type ContextCarrier interface {
	// Context returns ctx with the attempt's span and the baggage of its messages.
	Context(ctx context.Context) context.Context
}

// LateSpanIDs is implemented by a TraceContext whose child spans may get their ids only after the attempt.
type LateSpanIDs interface {
	// AssignsSpanIDs reports whether child spans get their ids after the attempt. An outbound call then names the
	// attempt's span as its parent.
	AssignsSpanIDs() bool
}

// Traceparent is a TraceContext that is known already, such as one that must outlive its attempt.
type Traceparent string

// Traceparent implements TraceContext.
func (t Traceparent) Traceparent() string { return string(t) }

// EffectChecker is the part of model.Readers that staging needs.
type EffectChecker interface {
	// NewHandle makes the handle of a dialog that begins at queue; see model.Readers.
	NewHandle(queue string) (string, error)
	// CheckEffect tells at staging time whether eff is known to fail; see model.Readers.
	CheckEffect(ctx context.Context, unit *model.Unit, eff *model.Effect) error
}

// Result is an attempt's outcome and diagnostics.
type Result struct {
	Settlement model.Settlement
	Fuel       uint64           // work units used; 0 when the plugin is not metered
	Elapsed    time.Duration    // of the guest call
	Usage      model.Usage      // of its limits
	Trap       string           // the trap's own text; "" when there was none
	Logs       []model.LogLine  // what the guest logged, bounded
	Spans      []GuestSpan      // custom spans the guest opened
	Calls      []model.HTTPCall // outbound calls, in the order of their start
	Statements []model.SQLCall  // that the handler ran in its database transaction
	// OmittedStatements counts the quick ones that Statements has no room for.
	OmittedStatements int
	// Attributes are those that the guest has set on the attempt's own span.
	Attributes []attribute.KeyValue
	// Telemetry is nil unless the guest has reported more, such as metrics.
	Telemetry *GuestTelemetry
	// Workflow is nil unless the job is a workflow.
	Workflow *workflow.Report
	// CircuitOpen says that the attempt was postponed by an open circuit breaker, without a call.
	CircuitOpen bool
	// Outage is nil unless a destination postponed the attempt.
	Outage *model.Outage
	// InstanceLost means that the attempt's instance was discarded. A Spared runner then prepares a replacement.
	InstanceLost bool
	// OnCommit, unless it is nil, must be told once the broker has committed the unit.
	OnCommit CommitListener
	// Fault is set if the attempt failed for a reason unrelated to the message. It wraps ErrNotStarted or ErrNoAnswer. The
	// verdict is then VerdictRelease, and the host suspends the plugin for a while, since the next attempt would fail too.
	Fault error
}

// CommitListener learns that an attempt has committed, which may be long after Run has returned.
type CommitListener interface {
	// Committed gets the settlement that the broker has accepted.
	Committed(s *model.Settlement)
}
