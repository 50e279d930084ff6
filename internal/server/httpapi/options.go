package httpapi

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"time"

	"parley/admin"
	"parley/internal/model"
)

// Defaults of Limits.
const (
	DefaultMaxBody     = 4 << 20
	DefaultMaxRequests = 1024
	DefaultMaxStreams  = 10000
	DefaultBodyTimeout = 30 * time.Second
)

// Fixed limits.
const (
	maxModuleBytes     = 128 << 20 // of a plugin upload, as for a module on disk
	maxBodyMemory      = 256 << 20 // of all request bodies under way; webhooks have as much again
	maxDecodingMemory  = 96 << 20  // the part of that for decoding JSON
	maxDetailBytes     = 4 << 10   // of an error, which may quote the request
	maxHeaderBytes     = 96 << 10  // leaves room for 64 KiB of properties
	maxBatch           = 1000      // messages in one atomic send
	maxBatchProperties = 200_000   // of all its messages together
	maxPageBytes       = 8 << 20   // of the bodies in one page of messages
	maxKeyBytes        = 255       // of an Idempotency-Key
	maxWait            = 300 * time.Second
	headerTimeout      = 10 * time.Second
	decodingTimeout    = 10 * time.Second // to wait for the memory to decode a body
	uploadTimeout      = 300 * time.Second
	writeTimeout       = 30 * time.Second // for each write of a response
	cleanupTimeout     = 10 * time.Second // of work that goes on after the client has gone
	idleTimeout        = 120 * time.Second
)

// Options configures New. Only Admin is required.
type Options struct {
	Admin    *admin.Admin // its client sends, so give it a traced one to get spans for sends
	Webhooks []Webhook
	Limits   Limits
	// IdempotencyWindow is how long an Idempotency-Key is remembered. The default is model.DefaultIdempotencyWindow.
	IdempotencyWindow time.Duration
	Observer          Observer     // nil: no metrics or spans
	Logger            *slog.Logger // gets failures that are not the caller's fault; nil discards them
	// Fallback serves every path outside /v1, /hooks and /openapi.json. It must do its own authentication.
	Fallback http.Handler

	// LogStorage is host.log_storage in bytes. Half of it bounds the stack traces of a queue's workers; 0 keeps none.
	LogStorage int64

	// PluginWebhook, if set, finds the webhooks at POST /hooks/PLUGIN/NAME. It returns nil if no template for that plugin has one of that name.
	PluginWebhook func(ctx context.Context, plugin, name string) (*PluginWebhook, error)
}

// Limits protects a host from its clients. A zero field has its default.
type Limits struct {
	MaxBody     int64         // bytes of a request body, except a plugin upload
	MaxRequests int           // concurrent requests; webhook deliveries have as many again
	MaxStreams  int           // concurrent requests that wait: long polls, calls, event streams, jobs and rollouts
	BodyTimeout time.Duration // to read a request body
}

// Observer measures requests. *tracing.Pipeline implements it.
type Observer interface {
	// ObserveRequest is called with each request and its route pattern, and end with its status. It may replace the traceparent header.
	ObserveRequest(r *http.Request, route string) (end func(status int))
	// ObserveRejectedWebhook is called for each rejected delivery.
	ObserveRejectedWebhook(webhook, reason string)
}

func (o Options) withDefaults() Options {
	l := &o.Limits
	l.MaxBody, l.BodyTimeout = cmp.Or(l.MaxBody, DefaultMaxBody), cmp.Or(l.BodyTimeout, DefaultBodyTimeout)
	l.MaxRequests, l.MaxStreams = cmp.Or(l.MaxRequests, DefaultMaxRequests), cmp.Or(l.MaxStreams, DefaultMaxStreams)
	o.IdempotencyWindow = cmp.Or(o.IdempotencyWindow, model.DefaultIdempotencyWindow)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}
