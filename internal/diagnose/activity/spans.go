package activity

import (
	"cmp"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// What is kept of one attempt's trace.
const (
	maxKeptSpans      = 60
	maxAttributes     = 16 // of the attempt, and of each span
	maxAttributeBytes = 8 << 10
	maxNameBytes      = 256 // also of an attribute's name and value, and of an error
	spanOverhead      = 112
	attributeOverhead = 8
)

// timedSpan is a span, call or statement of a result.
type timedSpan struct {
	kind       string
	index      int // among those of its kind
	parent     int // in the list of all, from 1; 0: none
	start, end time.Time
	failed     bool
	isKept     bool
}

// spansOf lists the handler's own spans first, so that their numbers in a result are those in the list.
func spansOf(res *host.Result) []timedSpan {
	all := make([]timedSpan, 0, len(res.Spans)+len(res.Calls)+len(res.Statements))
	add := func(kind string, index, parent int, start, end time.Time, failed bool) {
		if parent > min(len(all), len(res.Spans)) { // a Runner of another program could make a cycle
			parent = 0
		}
		all = append(all, timedSpan{kind: kind, index: index, parent: max(parent, 0), start: start, end: end, failed: failed})
	}
	for i, s := range res.Spans {
		add("span", i, s.Parent, s.Start, s.End, s.Failed)
	}
	for i, c := range res.Calls {
		add("http", i, c.Span, c.Start, c.End, callError(&c) != "")
	}
	for i, c := range res.Statements {
		add("sql", i, c.Span, c.Start, c.End, c.State != "")
	}
	return all
}

func callError(c *model.HTTPCall) string {
	if c.Status >= http.StatusBadRequest {
		return "status " + strconv.Itoa(c.Status)
	}
	return c.ErrorType
}

// keepLongest marks the spans that fit, each with its ancestors: the last few that failed, and then the longest.
func keepLongest(all []timedSpan) (omitted int) {
	const keptFailures = 10
	room := maxKeptSpans
	keep := func(i int) {
		var chain []int
		for n := i + 1; n != 0 && !all[n-1].isKept; n = all[n-1].parent {
			chain = append(chain, n-1)
		}
		if len(chain) > room {
			return
		}
		for _, i := range chain {
			all[i].isKept = true
		}
		room -= len(chain)
	}
	order := make([]int, len(all))
	for i, failures := len(all)-1, 0; i >= 0; i-- {
		if order[i] = i; all[i].failed && failures < keptFailures {
			failures++
			keep(i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(all[b].end.Sub(all[b].start), all[a].end.Sub(all[a].start)) })
	for _, i := range order {
		keep(i)
	}
	return len(all) - (maxKeptSpans - room)
}

// traceBuilder copies what is kept of a result, and counts its bytes.
type traceBuilder struct {
	api.AttemptTrace
	res            *host.Result
	all            []timedSpan
	start          time.Time
	size           int
	attributeBytes int
}

// traceOf returns the trace of an attempt that has just ended, and about its size in bytes.
func traceOf(inv *host.Invocation, res *host.Result, end time.Time) (api.AttemptTrace, int) {
	b := traceBuilder{res: res, all: spansOf(res), start: end.Add(-res.Elapsed)}
	for i := range b.all { // a database's commit lies between the handler's end and now
		if b.all[i].start.Before(b.start) {
			b.start = b.all[i].start
		}
	}
	b.MessageType, b.WorkflowStep = strings.Clone(typeOf(inv.Unit)), head(res.Workflow.Summary(), maxNameBytes)
	b.Duration, b.Attributes, b.OmittedSpans = end.Sub(b.start).Seconds(), b.attributes(res.Attributes), keepLongest(b.all)
	wait, _ := inv.Unit.WaitUntil(inv.Start)
	loading, sinceLoad := inv.Load.Within(wait, inv.Start)
	b.Wait, b.Loading, b.SinceLoad = wait.Seconds(), loading.Seconds(), sinceLoad.Seconds()
	b.OmittedSpans += res.OmittedStatements
	if res.Telemetry != nil {
		b.Dropped = res.Telemetry.Dropped
	}
	b.addChildren(0, 0)
	return b.AttemptTrace, b.size + b.attributeBytes
}

func (b *traceBuilder) addChildren(parent, depth int) {
	var children []int
	for i := range b.all {
		if b.all[i].isKept && b.all[i].parent == parent {
			children = append(children, i)
		}
	}
	slices.SortStableFunc(children, func(x, y int) int { return b.all[x].start.Compare(b.all[y].start) })
	for _, i := range children {
		s := &b.all[i]
		span := b.describe(s)
		span.Kind, span.Depth, span.Offset, span.Duration = s.kind, depth, s.start.Sub(b.start).Seconds(), s.end.Sub(s.start).Seconds()
		span.Name, span.Error = head(span.Name, maxNameBytes), head(span.Error, maxNameBytes)
		b.Spans, b.size = append(b.Spans, span), b.size+spanOverhead+len(span.Name)+len(span.Error)
		if s.kind == "span" {
			b.addChildren(i+1, depth+1)
		}
	}
}

func (b *traceBuilder) describe(s *timedSpan) (span api.AttemptSpan) {
	switch s.kind {
	case "http":
		c := &b.res.Calls[s.index]
		span.Name, span.Error, span.HTTPStatus = c.Method+" "+originOf(c)+c.Path, callError(c), c.Status
	case "sql":
		c := &b.res.Statements[s.index]
		if span.Name = strings.Join(strings.Fields(head(c.Text, 4*maxNameBytes)), " "); c.State != "" {
			span.Error = "SQLSTATE " + c.State
		}
	default:
		own := &b.res.Spans[s.index]
		if span.Name, span.Attributes = own.Name, b.attributes(own.Attributes); own.Failed {
			span.Error = cmp.Or(own.Error, "failed")
		}
	}
	return span
}

// originOf writes a call's server as outbound.Origin does, which names the circuit breakers.
func originOf(c *model.HTTPCall) string {
	name := c.Scheme + "://" + net.JoinHostPort(c.Host, strconv.Itoa(c.Port))
	if c.Scheme == "http" && c.Port == 80 || c.Scheme == "https" && c.Port == 443 {
		return name[:strings.LastIndexByte(name, ':')]
	}
	return name
}

func (b *traceBuilder) attributes(all []attribute.KeyValue) (kept map[string]string) {
	for _, a := range all {
		if len(kept) == maxAttributes || b.attributeBytes >= maxAttributeBytes {
			break
		}
		if kept == nil {
			kept = map[string]string{}
		}
		name, value := head(string(a.Key), maxNameBytes), head(a.Value.String(), maxNameBytes)
		kept[name], b.attributeBytes = value, b.attributeBytes+attributeOverhead+len(name)+len(value)
	}
	return kept
}

// typeOf returns the message type that all messages of a unit have, or otherType.
func typeOf(u *model.Unit) string {
	if len(u.Messages) == 0 {
		return otherType
	}
	for i := 1; i < len(u.Messages); i++ {
		if u.Messages[i].Type != u.Messages[0].Type {
			return otherType
		}
	}
	return cmp.Or(u.Messages[0].Type, broker.TypeDefault)
}

// redactTrace removes the host's secrets.
func redactTrace(t *api.AttemptTrace, redact func(string) string) {
	redactValues := func(attributes map[string]string) {
		for name, value := range attributes {
			attributes[name] = redact(value)
		}
	}
	redactValues(t.Attributes)
	for i := range t.Spans {
		s := &t.Spans[i]
		s.Name, s.Error = redact(s.Name), redact(s.Error)
		redactValues(s.Attributes)
	}
}
