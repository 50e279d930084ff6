package queuecmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/english"
)

func (g commands) memory() *cobra.Command {
	return &cobra.Command{
		Use:   "memory",
		Short: "Show what fills Redis, for each queue",
		Long: `Show what fills Redis, for each queue, largest first. The figures are estimates from counters and samples. The
command scans the names of all keys, so it takes longer with many sessions or jobs.

BACKLOG is the messages and jobs that wait or run, WORKFLOWS the waiting workflows, HISTORY the finished jobs and retained
or archived conversations, and DEAD the dead letters. STATE is every other key of the queue: the state of sessions, open
conversations, deduplication, schedules and settings.

LOGS and MODULES include those of the queue's plugins; plugins that no live
host runs are in the row "(no host)", and parley plugin delete frees their modules. That row also has unfinished
uploads, which the first upload after an hour removes. Finished jobs are evicted when Redis needs the room; nothing else is.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			usage, failed := c.Admin.MemoryUsage(cmd.Context())
			if failed != nil && len(usage.Queues) == 0 {
				return failed
			}
			if g.Settings.JSON() {
				return cmp.Or(term.WriteJSON(cmd.OutOrStdout(), usage), failed)
			}
			return cmp.Or(g.printMemory(cmd, &usage), failed)
		}),
	}
}

func (g commands) printMemory(cmd *cobra.Command, usage *api.MemoryUsage) error {
	head := []string{"NAME", "TOTAL", "BACKLOG", "WORKFLOWS", "HISTORY", "DEAD", "LOGS", "MODULES", "STATE"}
	isCluster := len(usage.Servers) > 1
	if isCluster {
		head = append(head, "SERVER")
	}
	p := g.Out.Rows(cmd, head...)
	for _, q := range usage.Queues {
		cells := []any{cmp.Or(q.Queue, "(no host)")}
		for _, bytes := range []int64{q.TotalBytes, q.BacklogBytes, q.WorkflowBytes, q.HistoryBytes, q.DeadLetterBytes, q.LogBytes, q.ModuleBytes, q.StateBytes} {
			cells = append(cells, sizeCell(bytes))
		}
		if isCluster {
			cells = append(cells, q.Address)
		}
		p.Row(q, cells...)
	}
	if err := p.End("no queues"); err != nil || len(usage.Servers) == 0 {
		return err
	}
	notes := []string{english.Bytes(usage.OtherBytes) + " more is Redis itself, its scripts and connections, other namespaces and other programs"}
	if slices.ContainsFunc(usage.Queues, func(q api.QueueMemory) bool { return q.Queue == "" && q.ModuleBytes > 0 }) {
		notes = append(notes, "(no host) has unfinished uploads, and the plugins that no live host runs: parley plugin list shows them, and parley plugin delete frees their modules")
	}
	for _, s := range usage.Servers {
		limit := ", and has no maxmemory"
		if s.LimitBytes > 0 {
			limit = " of " + english.Bytes(s.LimitBytes)
		}
		notes = append(notes, strings.TrimSuffix(s.Address+" uses "+english.Bytes(s.UsedBytes)+limit+". "+s.Warning, ". "))
	}
	return printNotes(cmd, notes)
}

func sizeCell(bytes int64) string {
	if bytes == 0 {
		return "0"
	}
	return english.Bytes(bytes)
}

// jobPairs are the bounds on a job queue's history, and what it has in fact.
func jobPairs(q *broker.QueueInfo) []any {
	settings, finished := q.Jobs, q.FinishedJobs
	if !settings.On() {
		return nil
	}
	kept := "none"
	if finished.Count > 0 {
		kept = fmt.Sprintf("%d in %s; the oldest ended %s ago", finished.Count, english.Bytes(finished.Bytes), RoundDuration(q.At.Sub(finished.Oldest)))
	}
	var causes []string
	for _, cause := range slices.Sorted(maps.Keys(finished.EvictedEarly)) {
		if n := finished.EvictedEarly[cause]; cause == "input_only" {
			causes = append(causes, english.Plural(n, "input")+" of jobs that stayed (see max_finished_bytes)")
		} else if n > 0 {
			causes = append(causes, fmt.Sprintf("%d by %s", n, cause))
		}
	}
	return []any{
		"jobs", fmt.Sprintf("finished ones stay at most %v, within %d jobs, %s and Redis's free memory; a debounced one waits at most %v",
			settings.Retention, settings.MaxFinished, english.Bytes(int64(settings.FinishedByteLimit())), settings.MaxWait),
		"finished jobs", kept, "evicted early", cmp.Or(strings.Join(causes, ", "), "none"),
	}
}
