package record

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
	"parley/internal/model"
)

// WithSignal marks the rest of a header as that of a signal, or of a cancel if name is empty. The uid must follow.
// The property parley.awaited has the words with which JournalCommit.WaitsFor would name the signal, for jobs that an earlier release last committed.
func WithSignal(rest, name string) string {
	if name == "" {
		return withProperty(rest, layout.PropertyCancel, "true")
	}
	return withProperty(rest, layout.PropertySignal, Escape(name)) + "&" + layout.PropertyAwaited + "=" + Escape(fmt.Sprintf("signal %q", name))
}

// WithCaller adds to the rest of a cancel's header the message whose handler made it.
func WithCaller(rest, queue, messageID string) string {
	return rest + "&" + layout.PropertyCaller + "=" + Escape(queue) + "," + Escape(messageID)
}

// DecodeEarlyCancel reads layout.FieldEarlyCancel.
func DecodeEarlyCancel(field string) *broker.EarlyCancel {
	if field == "" {
		return nil
	}
	at, caller, _ := strings.Cut(field, ",")
	queue, messageID, _ := strings.Cut(caller, ",")
	return &broker.EarlyCancel{At: Time(at), Queue: Unescape(queue), MessageID: Unescape(messageID)}
}

// IsSignal reports whether the rest of a header is that of a signal, and not of a cancel or another message.
func IsSignal(rest string) bool { return strings.Contains(rest, "&"+layout.PropertyAwaited+"=") }

// WithCommitTime adds the time of its commit to the rest of a signal's header.
func WithCommitTime(rest string, at time.Time) string {
	return rest + "&" + layout.PropertySent + "=" + strconv.FormatInt(at.UnixMilli(), 10)
}

// SignalKey is the uid of a signal with an idempotency key. It is short, and one key may serve several names.
func SignalKey(signal *broker.JobSignal) string { return broker.DeriveUID(signal.Name, signal.Key) }

// SignalWait is the time to live of a signal: how long it waits for its job to start.
// A signal always has one.
func SignalWait(m *broker.Outgoing) string { return Duration(cmp.Or(m.TTL, model.DefaultSignalWait)) }

// SignalProperties are those of a signal that was sent in that trace context.
func SignalProperties(traceparent string) map[string]string {
	if traceparent == "" || len(traceparent) > model.MaxTraceContext {
		return nil
	}
	return map[string]string{broker.PropertyTraceparent: traceparent}
}
