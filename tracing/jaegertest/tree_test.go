package jaegertest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// answer is what Jaeger's API says, as far as it matters here.
type answer struct {
	Data []struct{ Spans []span }
}

type span struct {
	TraceID, SpanID, OperationName string
	References                     []reference
	Tags                           []struct {
		Key   string
		Value any
	}
}

// reference is CHILD_OF for the span that another one is below, and FOLLOWS_FROM for a link.
type reference struct{ RefType, TraceID, SpanID string }

// trees reads all traces of Parley, each as a tree. The order is that of their texts.
func (s *system) trees() []string { return s.search("{}") }

// search is trees for the traces that have a span with these tags, given as JSON.
func (s *system) search(tags string) []string {
	s.t.Helper()
	now := time.Now()
	query := url.Values{
		"service": {"parley"}, "limit": {"10000"}, "tags": {tags},
		"start": {fmt.Sprint(now.Add(-time.Hour).UnixMicro())}, "end": {fmt.Sprint(now.Add(time.Minute).UnixMicro())},
	}
	resp, err := http.Get(s.jaeger + "/api/traces?" + query.Encode())
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	var a answer
	if err := json.NewDecoder(resp.Body).Decode(&a); err != nil || resp.StatusCode != http.StatusOK {
		s.t.Fatalf("Jaeger answers %s: %v", resp.Status, err)
	}
	names := map[string]string{}
	for _, trace := range a.Data {
		for i := range trace.Spans {
			names[trace.Spans[i].SpanID] = trace.Spans[i].OperationName
		}
	}
	trees := make([]string, len(a.Data))
	for i, trace := range a.Data {
		var b strings.Builder
		write(&b, trace.Spans, names, "", "")
		trees[i] = b.String()
	}
	slices.Sort(trees)
	return trees
}

// line is the name of a span, with what came of an attempt and what it links to.
func (s *span) line(names map[string]string) string {
	line := s.OperationName
	for _, tag := range s.Tags {
		if tag.Key == "parley.outcome" && strings.HasPrefix(line, "process") {
			line += fmt.Sprintf(": %v", tag.Value)
		}
	}
	var links []string
	for _, r := range s.References {
		if r.RefType == "FOLLOWS_FROM" {
			links = append(links, names[r.SpanID])
		}
	}
	if len(links) > 0 {
		line += ", linked to " + strings.Join(links, " and ")
	}
	return line
}

// write writes the spans below parent, "" for the root, in the order of their names.
func write(b *strings.Builder, spans []span, names map[string]string, parent, indent string) {
	var below []*span
	for i := range spans {
		at := ""
		for _, r := range spans[i].References {
			if r.RefType == "CHILD_OF" && names[r.SpanID] != "" { // an unsampled parent is missing
				at = r.SpanID
			}
		}
		if at == parent {
			below = append(below, &spans[i])
		}
	}
	slices.SortFunc(below, func(x, y *span) int { return strings.Compare(x.line(names), y.line(names)) })
	for i, s := range below {
		branch, next := "├─ ", "│  "
		if i == len(below)-1 {
			branch, next = "└─ ", "   "
		}
		if parent == "" {
			branch, next = "", ""
		}
		b.WriteString(indent + branch + s.line(names) + "\n")
		write(b, spans, names, s.SpanID, indent+next)
	}
}
