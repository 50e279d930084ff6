package record

import (
	"cmp"
	"strconv"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
	"parley/internal/model"
)

// WithJobOptions appends the sender's options, most of which are for start_job of job/jobstart.lua, to the rest of a header. The caller must append the uid next.
func WithJobOptions(rest string, m *broker.Outgoing, owner string) string {
	if m.IsCall {
		rest = withProperty(rest, model.PropertyCall, "1")
	}
	if m.Priority != 0 {
		rest = withProperty(rest, layout.PropertyPriority, strconv.Itoa(m.Priority))
	}
	if m.Debounce != 0 || owner != "" {
		ms := (m.Debounce + time.Millisecond - 1).Milliseconds()
		rest = withProperty(rest, layout.PropertyStart, strconv.FormatInt(ms, 10)+":"+Escape(owner))
	}
	return rest
}

// DecodeJobInput decodes what kept_input of job/jobinput.lua returns. It returns nil without a header. body may be nil.
func DecodeJobInput(id, header string, body []byte) *broker.Message {
	rest, ok := ParseRest(header)
	if !ok {
		return nil
	}
	m := &broker.Message{MessageID: id, Kind: broker.KindApp, Type: cmp.Or(Unescape(rest.Type), broker.TypeDefault), Priority: 5}
	if body == nil {
		DecodeProperties(m, rest.Properties)
	} else {
		DecodeContent(m, rest.Properties, body)
	}
	delete(m.Properties, layout.PropertyStart)
	delete(m.Properties, broker.PropertyTraceparent) // the job has its trace id
	return m
}

// JobRecordBytes is about what Redis needs for a job's record and its index entries, without its result, input, output and journal.
const JobRecordBytes = 800
