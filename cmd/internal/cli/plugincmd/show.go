package plugincmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/text/english"
)

func (g commands) show() *cobra.Command {
	span := 15 * time.Minute
	cmd := &cobra.Command{
		Use:   "show PLUGIN",
		Short: "Show a plugin's traffic, durations, limits, destinations and recent failures",
		Long: `Show a plugin's throughput, failure rate and duration by version, its workers, instances and memory on each host, how
near attempts came to each limit, its grants, its HTTP destinations with their circuit breakers, and its recent
failures. -o json adds every point of the history, and the output of each failure. Of a template's plugin it also shows
the config values and the names of the secrets.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			d, err := c.Admin.Plugin(cmd.Context(), api.PluginRequest{Plugin: args[0], Span: span})
			if err != nil {
				return err
			}
			if err := g.Out.Object(cmd, d, summaryOf(&d)...); err != nil || g.Out.Settings.JSON() {
				return err
			}
			for _, t := range []table{versionsOf(&d), hostsOf(&d), limitsOf(&d), destinationsOf(&d), failuresOf(&d)} {
				if err := g.printTable(cmd, t); err != nil {
					return err
				}
			}
			return term.WriteLastOutput(cmd.OutOrStdout(), d.Failures[:min(len(d.Failures), 1)])
		}),
	}
	cmd.Flags().Var(cmdutil.DurationFlag{To: &span}, "span", "how far back the statistics go, at most 24h")
	return cmd
}

type table struct {
	head []string
	rows [][]any
}

func (t *table) add(cells ...any) { t.rows = append(t.rows, cells) }

func (g commands) printTable(cmd *cobra.Command, t table) error {
	if len(t.rows) == 0 {
		return nil
	}
	p := g.Out.Rows(cmd, t.head...)
	p.Err = term.Printf(cmd.OutOrStdout(), "\n")
	for _, row := range t.rows {
		p.Row(nil, row...)
	}
	return p.End("")
}

func summaryOf(d *api.PluginDetail) []any {
	messages := fmt.Sprintf("%d, in %s", d.Total.Messages, english.Plural(d.Total.Attempts, "attempt"))
	pairs := []any{"plugin", d.Plugin, "since", d.Start.Time(), "messages", messages, "failed", model.Failures(d.Total.Messages, d.Total.Failed)}
	pairs = append(pairs, "failed jobs", term.When(d.Total.FailedJobs > 0, d.Total.FailedJobs), "hosts", term.When(len(d.Hosts) == 0, "none serves it"))
	if d.DroppedLines+d.DroppedFailures > 0 {
		pairs = append(pairs, "dropped", english.Plural(d.DroppedLines, "log line")+", the output of "+english.Plural(d.DroppedFailures, "failure"))
	}
	return slices.Concat(pairs, term.Lines("warning", d.Warnings), []any{"grants", joined(d.Capabilities)}, valuePairs(d.Values))
}

func versionsOf(d *api.PluginDetail) table {
	t := table{head: []string{"VERSION", "MESSAGES", "ATTEMPTS", "FAILED", "FAILED JOBS", "POSTPONED", "P50", "P95", "P99", "PEAK RATE", "TREND"}}
	for _, v := range d.Versions {
		s := &v.Total
		trend, peak := trendOf(v.Points)
		t.add(model.ShortDigest(v.SHA256), s.Messages, s.Attempts, english.Percent(s.FailureRate()), s.FailedJobs, s.Postponed,
			english.Seconds(s.P50), english.Seconds(s.P95), english.Seconds(s.P99), fmt.Sprintf("%.1f/s", peak), trend)
	}
	return t
}

// trendOf draws the throughput in at most 15 characters, and returns its highest point.
func trendOf(points []api.PluginStats) (trend string, peak float64) {
	const columns = 15
	bars, highest := make([]int64, min(len(points), columns)), int64(1)
	for i, p := range points {
		bar := &bars[i*len(bars)/len(points)]
		*bar += p.Messages
		highest, peak = max(highest, *bar), max(peak, p.MessagesPerSecond)
	}
	glyphs := []rune("·▁▂▃▄▅▆▇█")
	for _, n := range bars {
		trend += string(glyphs[(n*int64(len(glyphs)-1)+highest-1)/highest])
	}
	return trend, peak
}

func hostsOf(d *api.PluginDetail) table {
	t := table{head: []string{"HOST", "QUEUE", "VERSION", "WORKERS", "RUNNING", "INSTANCES", "MEMORY", "ERROR"}}
	for _, h := range d.Hosts {
		workers := fmt.Sprintf("%d of %d", h.Workers, h.MaxWorkers)
		if h.Idle {
			workers = "idle"
		}
		t.add(h.Host, h.Queue, model.ShortDigest(h.SHA256), workers, h.Running, h.Instances, english.Bytes(h.Memory), cmp.Or(h.Error, h.Refusal))
	}
	return t
}

func limitsOf(d *api.PluginDetail) table {
	t := table{head: []string{"LIMIT", "PEAK", "MAX", "USED"}}
	for _, l := range d.Limits {
		if l.Limit == 0 {
			t.add(l.Name, l.Text(l.Peak), "none", "")
		} else {
			t.add(l.Name, l.Text(l.Peak), l.Text(l.Limit), english.Percent(l.Share()))
		}
	}
	return t
}

func destinationsOf(d *api.PluginDetail) table {
	t := table{head: []string{"DESTINATION", "CALLS", "FAILED", "MEAN", "BREAKER", "ERROR"}}
	for _, to := range d.Destinations {
		state := "closed"
		if to.OpenBreakers > 0 {
			state = fmt.Sprintf("%d open", to.OpenBreakers)
		}
		t.add(to.Destination, to.Calls, to.Failed, english.Seconds(to.Mean), state, to.Reason)
	}
	return t
}

func failuresOf(d *api.PluginDetail) table {
	t := table{head: []string{"TIME", "MESSAGE ID", "ATTEMPT", "REASON", "ERROR"}}
	for _, f := range d.Failures {
		text, _, _ := strings.Cut(f.Text, "\n")
		t.add(f.Time.Time(), f.MessageID, f.Attempt, f.Reason, text)
	}
	return t
}
