// Package spantext writes the telemetry of an attempt as text, for tests of the SDKs.
package spantext

import (
	"context"
	"fmt"
	"strings"

	"go.opentelemetry.io/otel/attribute"

	"parley/host"
	"parley/internal/model"
)

// Of returns the tree of the attempt's spans, with their events, log lines, calls and statements, and then its metrics.
func Of(res *host.Result) string {
	var b strings.Builder
	attempt := host.GuestSpan{}
	if res.Telemetry != nil {
		attempt = res.Telemetry.Attempt
	}
	attempt.Name, attempt.Attributes = "attempt", res.Attributes
	writeSpan(&b, res, &attempt, 0, "")
	if res.Telemetry == nil {
		return b.String()
	}
	for _, s := range res.Telemetry.Metrics {
		b.WriteString(s.Kind + " " + s.Name + attributes(s.Attributes))
		if s.Kind == "histogram" {
			fmt.Fprint(&b, " ", s.Unit, " ", s.Bounds)
		}
		fmt.Fprintln(&b, "", s.Values)
	}
	if res.Telemetry.Dropped > 0 {
		fmt.Fprintln(&b, "dropped", res.Telemetry.Dropped)
	}
	return b.String()
}

var kinds = map[int]string{2: " (server)", 3: " (client)", 4: " (producer)", 5: " (consumer)"}

func writeSpan(b *strings.Builder, res *host.Result, s *host.GuestSpan, number int, indent string) {
	b.WriteString(indent + s.Name + kinds[s.Kind] + attributes(s.Attributes))
	if s.Failed {
		b.WriteString(" error: " + s.Error)
	}
	b.WriteString("\n")
	indent += "  "
	writeIn := func(span int, text string) {
		if span == number {
			b.WriteString(indent + text + "\n")
		}
	}
	for _, e := range s.Events {
		writeIn(number, "event: "+e.Name+e.Link)
	}
	for _, l := range res.Logs {
		writeIn(l.Span, "log: "+l.Text)
	}
	for _, c := range res.Calls {
		writeIn(c.Span, c.Method)
	}
	for _, c := range res.Statements {
		writeIn(c.Span, c.Text)
	}
	for i := range res.Spans {
		if res.Spans[i].Parent == number {
			writeSpan(b, res, &res.Spans[i], i+1, indent)
		}
	}
}

func attributes(all []attribute.KeyValue) (text string) {
	for _, a := range all {
		text += " " + string(a.Key) + "=" + a.Value.String()
	}
	return text
}

// Database answers every statement with no rows, and keeps it.
type Database struct{ Statements []model.SQLCall }

// Query implements model.SQL.
func (db *Database) Query(_ context.Context, s *model.SQLStatement) (*model.SQLResult, error) {
	db.Statements = append(db.Statements, model.SQLCall{Text: s.Text, Span: s.Span})
	return &model.SQLResult{}, nil
}
