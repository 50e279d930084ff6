package broker

import (
	"slices"
	"strings"
)

const (
	// longTraceEntry is the length above which W3C Trace Context has entries of tracestate removed first.
	longTraceEntry = 128
	// maxTraceListRead bounds the memory that truncating a huge list takes.
	maxTraceListRead = 96 << 10
)

// TruncateTraceContext removes entries from the tracestate and baggage of m until they are within MaxTraceContext and MaxBaggage.
func (m *Outgoing) TruncateTraceContext() {
	m.truncateList(PropertyTracestate, MaxTraceContext, longTraceEntry)
	m.truncateList(PropertyBaggage, MaxBaggage, MaxBaggage)
}

// truncateList removes whole entries from a comma-separated property until it fits limit: first those longer than long, and then the last.
func (m *Outgoing) truncateList(name string, limit, long int) {
	if len(m.Properties[name]) <= limit {
		return
	}
	var entries []string
	size := -1
	for entry := range strings.SplitSeq(m.Properties[name], ",") {
		if entry = strings.TrimSpace(entry); entry != "" && size <= maxTraceListRead {
			entries, size = append(entries, entry), size+len(entry)+1
		}
	}
	for _, longerThan := range []int{long, 0} {
		for i, entry := range slices.Backward(entries) {
			if size > limit && len(entry) > longerThan {
				entries[i], size = "", size-len(entry)-1
			}
		}
	}
	if m.Properties[name] = strings.Join(slices.DeleteFunc(entries, func(entry string) bool { return entry == "" }), ","); size <= 0 {
		delete(m.Properties, name)
	}
}
