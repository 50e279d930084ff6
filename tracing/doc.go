// Package tracing makes a span of every delivery attempt, and metrics of all of them.
//
// A parley.Server traces by itself. A program that only sends or receives calls [Setup], and passes the result to its client's WithTelemetry.
// The other names of this package are for Parley's own host.
//
// Span shapes. An attempt is a CONSUMER span "process <queue>". The first attempt is the child of its producer; a later one is the root
// of a new trace with links to the producer and to the attempt before, and so is the first attempt of a resubmitted dead letter. Its
// children are the guest's own spans, and one PRODUCER span "send <destination>" for each message the handler staged, if it committed.
// "spans: full" adds "guest <plugin>" and "settle <queue>". A producer outside of a handler makes the same PRODUCER span.
// Status Error means that the outcome is final: dead-lettered, or the queue turned off. Every attempt carries parley.outcome.
//
// Sampling. A retry inherits the decision of its producer, and an attempt that fails is exported anyway; see sampling.go.
//
// Ids. The ids of an attempt's span are a hash of the namespace, the queue, the message and the attempt's number, so any host can link
// to the attempt before without anything being stored. An attempt that was released uncounted, or whose reader lost its lease, has a
// span id of its own, since another one has the same number.
//
// Properties. The context travels in the message properties traceparent, tracestate and baggage, as W3C says, in lower case.
//
// Names. Metric and attribute names are in names.go, and docs/reference/metrics.md explains each.
//
// Delivery never waits for this package: an ended attempt goes into a bounded queue, one goroutine makes spans of it, and what does not
// fit, or cannot be exported, is counted and dropped.
package tracing
