package queuecmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// list makes the command that lists some queues, which it calls what.
func (g commands) list(what string, shown func(*broker.QueueInfo) bool) *cobra.Command {
	var unhealthy bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List all " + what + " with their counts",
		Long: "List all " + what + ` with their counts, how long their oldest message has waited for a worker (backoffs do not count), and their open readers. With no open reader,
READERS shows "idle" if a host has a plugin for the queue or a worker polls it (or "fenced", or the status that blocks it), and "no host" otherwise. Notes
below the table say since when and why a queue is not active, and which queues have transfer dead letters.

The JSON field health has the worst state of each, as the console shows it: off, blocked, disabled, no_host, lagging,
failing, low_memory, unknown or healthy.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			queues, failed := c.Admin.Queues(cmd.Context())
			if failed != nil && len(queues) == 0 {
				return failed
			}
			if unhealthy {
				p := g.Out.Rows(cmd, "NAME", "HEALTH", "DETAIL")
				for _, q := range queues {
					if shown(q.Info) && q.Health != api.HealthOK {
						p.Row(q, q.Name, q.Health, q.HealthDetail)
					}
				}
				return cmp.Or(p.End("no unhealthy "+what+" in namespace "+c.Opt.Namespace), failed)
			}
			p := g.Out.Rows(cmd, "NAME", "STATUS", "READY", "LOCKED", "RETRYING", "SCHEDULED", "DEFERRED", "DEAD", "TRANSMISSION", "OLDEST", "READERS")
			var listed []broker.QueueInfo
			for _, q := range queues {
				if n := q.Counts; shown(q.Info) {
					listed = append(listed, *q.Info)
					p.Row(q, q.Name, q.Status, n.Ready, n.Locked, n.Retrying, n.Scheduled, n.Deferred, n.DeadLetter, n.Transmission, longestWait(q.Info), ReadersCell(q.Info, slices.Concat(q.Hosts, q.Workers)))
				}
			}
			err := p.End("no " + what + " in namespace " + c.Opt.Namespace)
			if err == nil && !p.JSON {
				err = writeNotes(cmd, listed)
			}
			return cmp.Or(err, failed)
		}),
	}
	cmd.Flags().BoolVar(&unhealthy, "unhealthy", false, "list only those in trouble, with their health and its cause")
	return cmd
}

// writeNotes prints below a list what its columns leave out: why queues are not active, and which have transfer dead letters.
func writeNotes(cmd *cobra.Command, infos []broker.QueueInfo) error {
	var notes []string
	for i := range infos {
		q := &infos[i]
		if q.Disabled != nil {
			notes = append(notes, q.Name+": "+StatusText(q))
		}
		if n := q.Counts.TransferDeadLetter; n > 0 {
			path := broker.FormatTransferDeadLetterPath(q.Name)
			notes = append(notes, fmt.Sprintf("%s: %s; %s", q.Name, english.Plural(n, "transfer dead letter"), english.Command("deadletter list %s", path)))
		}
	}
	return printNotes(cmd, notes)
}

func printNotes(cmd *cobra.Command, notes []string) error {
	format := "\n%s\n" // a blank line before the first note
	for _, note := range notes {
		if err := term.Printf(cmd.OutOrStdout(), format, note); err != nil {
			return err
		}
		format = "%s\n"
	}
	return nil
}

// show prints everything about one queue on one screen.
func (g commands) show() *cobra.Command {
	return &cobra.Command{
		Use:   "show QUEUE",
		Short: "Show a queue's status, counts, readers, locks, settings and transmission queue",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			q, err := c.Admin.Queue(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, q, queueDetail(q.Info, q.QueueState)...)
		}),
	}
}

// StatusText says what a status means, since when it is so, why, and what ends it.
func StatusText(q *broker.QueueInfo) string {
	text, d := string(q.Status), q.Disabled
	if d == nil {
		return text
	}
	if !d.Since.IsZero() {
		text += " since " + term.Cell(d.Since)
	}
	switch {
	case d.Reason == model.DisabledByPoison && d.Together:
		text += fmt.Sprintf(": %s in a row on the queue, the last of message %d: %s", english.Plural(d.Failures, "failed attempt"), d.SequenceNumber, term.Preview([]byte(d.LastError)))
	case d.Reason == model.DisabledByPoison:
		text += fmt.Sprintf(": message %d failed %s in a row, last: %s", d.SequenceNumber, times(d.Failures), term.Preview([]byte(d.LastError)))
	case d.Client != "":
		text += " by " + d.Client
	}
	return text + "; " + english.Command("queue enable %s", q.Name)
}

// times is how often something happened.
func times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// longestWait is "" if no message waits for a worker.
func longestWait(q *broker.QueueInfo) string {
	if q.WaitingSince.IsZero() {
		return ""
	}
	return RoundDuration(q.LongestWait())
}

// RoundDuration is a duration in its two greatest units, as 3d4h or 12m5s.
func RoundDuration(d time.Duration) string {
	s := max(0, int64(d/time.Second))
	switch {
	case s < 60:
		return fmt.Sprintf("%ds", s)
	case s < 3600:
		return fmt.Sprintf("%dm%ds", s/60, s%60)
	case s < 86400:
		return fmt.Sprintf("%dh%dm", s/3600, s%3600/60)
	}
	return fmt.Sprintf("%dd%dh", s/86400, s%86400/3600)
}

// ReadersCell is how many readers are open, or why none is. hosts includes workers.
func ReadersCell(q *broker.QueueInfo, hosts []string) string {
	switch {
	case q.IsFenced():
		return "fenced"
	case q.Readers > 0:
		return fmt.Sprint(q.Readers)
	case len(hosts) > 0 && !q.Status.CanReceive():
		return string(q.Status)
	case len(hosts) > 0:
		return "idle"
	}
	return "no host"
}

// ReadersText is readersCell with the hosts.
func ReadersText(q *broker.QueueInfo, hosts []string) string {
	served := "served by " + english.Plural(len(hosts), "host") + " (" + english.FirstFew(hosts) + ")"
	switch {
	case len(hosts) > 0 && !q.Status.CanReceive():
		return "none while it is " + string(q.Status) + ", " + served
	case q.Readers > 0 && len(hosts) > 0:
		return fmt.Sprintf("%d, %s", q.Readers, served)
	case q.Readers > 0:
		return fmt.Sprint(q.Readers)
	case len(hosts) > 0:
		return "none open: idle, " + served
	}
	return "none: no host serves it"
}

// queueDetail is all of one queue, for people.
func queueDetail(q *broker.QueueInfo, state *api.QueueState) []any {
	n := q.Counts
	limit := convert.FirstFailureLimit(&q.QueueSettings)
	pairs := append([]any{"name", q.Name, "status", StatusText(q)}, BlockedPairs(q)...)
	for _, incident := range state.Incidents {
		if incident.Health == api.HealthBlocked && incident.Runbook == "Messages are not consumed" {
			pairs = append(pairs, "not consumed", incident.Cause)
		}
	}
	if !q.Oldest.IsZero() {
		pairs = append(pairs, "oldest message", RoundDuration(q.At.Sub(q.Oldest))+" old, enqueued "+term.Cell(q.Oldest))
		if wait := longestWait(q); wait != "" || q.WaitingSuspects == 0 { // else "held back by" has the wait
			pairs = append(pairs, "longest wait", cmp.Or(wait, "no message waits for a worker"))
		}
	}
	if len(state.Hosts) > 0 || len(state.Workers) == 0 {
		pairs = append(pairs, "readers", ReadersText(q, state.Hosts))
	}
	if len(state.Workers) > 0 {
		pairs = append(pairs, "workers", strings.Join(state.Workers, ", ")+" (parley workers lists all)")
	}
	if held := state.HeldBack; held != nil {
		pairs = append(pairs, "held back by", held.Limit+": "+held.Detail)
	}
	if state.Inbound > 0 {
		pairs = append(pairs, "waiting for it", english.Plural(state.Inbound, "message")+" in the transmission queues of others")
	}
	if hosts := state.DeadBy; len(hosts) > 0 {
		pairs = append(pairs, "dead letters", "handled by "+english.Plural(len(hosts), "host")+" ("+english.FirstFew(hosts)+")")
	}
	for i := range q.Holders {
		h := &q.Holders[i]
		pairs = append(pairs, "  "+english.Plural(h.Messages, "message")+" held by", term.HolderText(h))
	}
	pairs = append(pairs,
		"early signals", term.When(n.EarlySignals > 0, n.EarlySignals),
		"ready", n.Ready, "locked", n.Locked, "retrying", n.Retrying, "scheduled", n.Scheduled, "deferred", n.Deferred,
		"dead-letter", n.DeadLetter, "in transmission", n.Transmission, "transfer dead-letter", n.TransferDeadLetter,
		"retained", n.Retained, "total", n.Total, "bytes", q.Bytes, "entries lost", q.EntriesLost, "open conversations", q.Open, "ended conversations", q.Ended,
		"services", strings.Join(q.Services, ", "),
		"poison handling", broker.OnOff(q.Poison.On)+" (off after "+english.Plural(q.Poison.Rollbacks, "rollback")+", counted per "+q.Poison.Scope+")",
		"max delivery count", q.MaxDelivery, "acts first", limit.Rule+" at "+english.Plural(limit.At, "failure"),
		"retry pause", q.Retry.Initial.String()+" to "+q.Retry.Max.String(),
		"lock duration", q.LockDuration, "max message size", q.MaxMessageSize, "time to live", term.OrForever(q.DefaultTTL),
		"dead letters are kept", term.When(q.KeepDead != 0, q.KeepDead),
		"expired to dead-letter", broker.OnOff(q.DeadLetterTTL), "on dead letter", q.AfterDeadLetter(), "auto end", broker.OnOff(q.AutoEnd),
		"durable", term.DurableText(q.Durable, q.SkipReplicas), "forwards to", q.ForwardTo, "forwards dead letters to", q.ForwardDeadTo,
		"retention", broker.OnOff(q.Retention), "archive", broker.OnOff(q.Archive),
		"expired", term.When(q.Expired > 0, english.Plural(q.Expired, "message")+" dropped"),
		"archive retention", term.When(q.ArchiveRetention > 0, q.ArchiveRetention), "archive database", q.ArchiveDatabase,
	)
	for _, r := range q.DeadReasons {
		pairs = append(pairs, "  dead-letter "+r.Reason, fmt.Sprintf("%d, %d ever", r.Now, r.Ever))
	}
	pairs = append(pairs,
		"max size", term.When(q.MaxSize > 0, fmt.Sprintf("%d bytes, of which %d are used, dead letters included", q.MaxSize, q.QuotaBytes)),
		"on full target", term.When(q.WaitOnFullTarget, "wait"),
		"expected duration", term.When(q.ExpectedDuration > 0, q.ExpectedDuration),
		"max state size", term.When(q.MaxStateSize > 0, q.MaxStateSize),
	)
	pairs = append(pairs, jobPairs(q)...)
	pairs = append(pairs, flowControlPairs(q)...)
	pairs = append(pairs,
		"validate messages", term.When(q.ValidateMessages, "on"),
		"expire whole sessions", term.When(q.ExpireSessions, "on"),
		"duplicates", term.When(q.DetectDuplicates, fmt.Sprintf("%d dropped; an id is known for %v after the first", q.Duplicates, q.DuplicateWindow)),
	)
	pairs = append(pairs, rulePairs(q)...)
	if q.Parked > 0 {
		pairs = append(pairs, "parked", english.Plural(q.Parked, "group")+", until their dead letters are resubmitted or purged, or their conversations end")
	}
	for _, g := range q.ParkedFirst {
		pairs = append(pairs, "  "+parkedName(&g), english.Plural(len(g.DeadLetters), "dead letter")+" "+english.Numbers(g.DeadLetters)+", "+english.Plural(g.Waiting, "message")+" behind")
	}
	for _, t := range q.Transmit {
		status := cmp.Or(t.Status, "not tried yet")
		pairs = append(pairs, "waits for "+t.Target, english.Plural(t.Waiting, "message")+", "+status+", next try "+term.Cell(t.NextTry))
	}
	return pairs
}

// BlockedPairs are the lines of `queue show` and `topic show` about blocked maintenance.
func BlockedPairs(q *broker.QueueInfo) (pairs []any) {
	for _, t := range q.Blocked {
		pairs = append(pairs, "blocked", t.Task+", since "+term.Cell(t.Since)+": "+t.Reason)
	}
	return pairs
}

// rulePairs are the rules of a subscription for people; none for a queue.
func rulePairs(q *broker.QueueInfo) (pairs []any) {
	if q.Subscription == nil {
		return nil
	}
	if len(q.Subscription.Rules) == 0 {
		return []any{"rules", "none: it receives only unrouted messages, if the topic sends them here"}
	}
	for _, r := range q.Subscription.Rules {
		pairs = append(pairs, "rule "+r.Name, r.String())
	}
	return append(pairs, "filter errors", term.When(q.Subscription.DropFailures, english.Plural(q.FilterErrors, "message")+", not dead-lettered"))
}
