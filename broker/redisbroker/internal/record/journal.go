package record

import (
	"fmt"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
	"parley/internal/model"
)

// JournalArgs returns the arguments of write_journal in job/workflow.lua, for a commit of m.
func JournalArgs(m *broker.Message, c *model.JournalCommit) []any {
	var upgrade string
	if c.Upgrade || m.Journal != nil && m.Journal.Upgrade { // otherwise keep the field: an upgrade may have been requested since the delivery
		upgrade = Flag(c.Upgrade)
	}
	var read strings.Builder
	for _, mail := range c.Read {
		fmt.Fprintf(&read, "%s|%s|%d| ", mail.Kind, Escape(mail.ID), mail.At.UnixMilli())
	}
	result := c.Result
	if c.Outcome == broker.JobFailed {
		result = []byte(EscapeReason(string(result)))
	}
	target := []string{Escape(m.MessageID), m.JobUID, c.Digest, upgrade, Escape(c.WaitsFor)}
	if c.Cause != "" {
		target = append(target, "cause="+Escape(c.Cause))
	}
	if c.Pending != nil {
		target = append(target, "pending="+encodePending(c.Pending))
	}
	return []any{strings.Join(target, "|"), Flow(c), c.Page, read.String(), result}
}

// JobOfJournalArgs reads the first three of JournalArgs. It returns the job's uid, and whether the commit has the first page of its journal.
func JobOfJournalArgs(target, flow, page string) (uid string, isFirst bool) {
	var names [2]string
	copy(names[:], strings.Split(target, "|"))
	return names[1], ParseFlow(flow).Pages == 1 && page != ""
}

// DecodeJournalHead reads what journal_head of job/workflow.lua writes: five values, the field flow, and maybe the field backoff.
func DecodeJournalHead(text string) *broker.JournalHead {
	var f [6]string
	copy(f[:], strings.SplitN(text, ",", len(f)))
	flow, backoff := cutFlow(f[5])
	return &broker.JournalHead{
		Now: Time(f[0]), HasMail: f[1] == "1", Cancel: broker.Cancellation(Int(f[2])), Upgrade: f[3] == "1", Digest: f[4],
		Pages: flow.Pages, Position: flow.Position, RetryAt: Time(backoff),
	}
}

// WithFamily appends a request to a child to the rest of its header; see job/jobfamily.lua. The uid must follow.
func WithFamily(rest, request, parentQueue, parentID string) string {
	return withProperty(rest, layout.PropertyFamily, request+","+Escape(parentQueue)+","+Escape(parentID))
}
