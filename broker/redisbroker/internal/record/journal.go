package record

import (
	"fmt"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/layout"
)

// JournalArgs returns the arguments of write_journal in job/workflow.lua, for a commit of m.
func JournalArgs(m *broker.Message, c *broker.JournalCommit) []any {
	var upgrade string
	if c.Upgrade || m.Journal != nil && m.Journal.Upgrade { // a request that came after the delivery stays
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

// Flow returns the field flow of a job's record after a commit.
func Flow(c *broker.JournalCommit) string {
	var wake string
	if !c.Wake.IsZero() {
		wake = strconv.FormatInt(c.Wake.UnixMilli(), 10)
	}
	return fmt.Sprintf("%s,%s,%d,%s,%d,%d,%d,%s", wake, c.Outcome, c.Heeded, Flag(c.Children), c.Signals, c.Bytes, c.Pages, c.Position)
}

// JobOfJournalArgs reads the first three of JournalArgs. It returns the job's uid, and whether the commit has the first page of its journal.
func JobOfJournalArgs(target, flow, page string) (uid string, isFirst bool) {
	var names [2]string
	var state [7]string
	copy(names[:], strings.Split(target, "|"))
	copy(state[:], strings.Split(flow, ","))
	return names[1], state[6] == "1" && page != ""
}

// DecodeJournalHead reads what journal_head of job/workflow.lua writes: five values, the field flow, and maybe the field backoff.
func DecodeJournalHead(text string) *broker.JournalHead {
	var f [14]string
	copy(f[:], strings.Split(text, ","))
	return &broker.JournalHead{
		Now: Time(f[0]), HasMail: f[1] == "1", Cancel: broker.Cancellation(Int(f[2])), Upgrade: f[3] == "1", Digest: f[4],
		Pages: int(Int(f[11])), Position: f[12], RetryAt: Time(f[13]),
	}
}

// WithFamily appends a request to a child to the rest of its header; see job/jobfamily.lua. The uid must follow.
func WithFamily(rest, request, parentQueue, parentID string) string {
	if rest[len(rest)-1] != '|' {
		rest += "&"
	}
	return rest + layout.PropertyFamily + "=" + request + "," + Escape(parentQueue) + "," + Escape(parentID)
}
