package monitorcmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

// monitor makes one pass with --once, and else one each interval.
func (g commands) monitor() *cobra.Command {
	interval := time.Second
	var once, hosts bool
	cmd := &cobra.Command{
		Use:   "monitor [--interval D] [--once] [--hosts]",
		Short: "Watch the queues: counts, activation, and how fast each fills or drains",
		Long: `Watch the queues: counts, activation, and how fast each fills or drains.

ACTIVATION is the state of the queue monitor on the most active host: INACTIVE (no messages are ready), NOTIFIED
(messages are waiting and a reader was started) or RECEIVES_OCCURRING (readers are receiving). "plugin cannot run" means
that the plugin fails to start or its broker calls get no response. It is retried automatically, its messages wait
without counting attempts, and -o json shows the cause. The last report of a host that died stays for up to 15 s.

Below the table are the incidents, as in the console's overview: each with its cause, the next step, and its section
of parley docs runbook.

--hosts prints one line per host and queue, with counters since the host started.`,
		PreRunE: func(*cobra.Command, []string) error {
			if interval < 100*time.Millisecond {
				return cmdutil.Usagef("--interval must be at least 100ms, got %v", interval)
			}
			return nil
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			m := Monitor{out: g.Out, cmd: cmd, client: c, hosts: hosts}
			if once {
				return m.pass(time.Now())
			}
			return m.run(interval)
		}),
	}
	cmd.Flags().Var(cmdutil.DurationFlag{To: &interval}, "interval", "refresh interval")
	cmd.Flags().BoolVar(&once, "once", false, "print once and exit")
	cmd.Flags().BoolVar(&hosts, "hosts", false, "show each host's queue monitors instead of the queues")
	return cmd
}

// Monitor shows all queues again and again.
type Monitor struct {
	out    *term.Console
	cmd    *cobra.Command
	client *cmdutil.Link
	hosts  bool             // show the monitors of hosts
	goesOn bool             // until it is interrupted
	Last   map[string]int64 // messages of each queue at the pass before
	At     time.Time        // of the pass before
}

// run makes a pass each interval until the command is interrupted, which is its
// ordinary end.
func (m *Monitor) run(interval time.Duration) error {
	m.goesOn = true
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		if err := cmdutil.Stream(m.cmd, m.out, true, func() error { return m.pass(time.Now()) }); err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-m.cmd.Context().Done():
			return nil
		}
	}
}

// pass shows every queue once.
func (m *Monitor) pass(now time.Time) error {
	ctx := m.cmd.Context()
	if m.hosts {
		hosts, err := m.client.Admin.Hosts(ctx)
		if err != nil {
			return err
		}
		m.top(now)
		m.At = now
		return m.perHost(now, hosts)
	}
	samples, failed := m.client.Admin.Monitor(ctx)
	if failed != nil && len(samples) == 0 {
		return failed
	}
	m.top(now)
	p := m.out.Rows(m.cmd, "QUEUE", "STATUS", "ACTIVATION", "RUNNING", "READERS", "READY", "LOCKED", "RETRYING", "SCHEDULED", "DEAD", "TRANSMISSION", "TOTAL", "PER SECOND")
	next := make(map[string]int64, len(samples))
	for _, q := range samples {
		n := q.Counts
		q.Time, q.PerSecond, next[q.Name] = api.Time(now), m.Rate(q.Name, n.Total, now), n.Total
		change := "-"
		if q.PerSecond != nil {
			change = fmt.Sprintf("%+.1f", *q.PerSecond)
		}
		state, running := any(nil), any(nil)
		if q.Activation != nil {
			state, running = q.Activation.StateText(), q.Activation.Running
		}
		p.Row(q, q.Name, q.Status, state, running, q.Readers, n.Ready, n.Locked, n.Retrying, n.Scheduled, n.DeadLetter, n.Transmission, n.Total, change)
	}
	m.Last, m.At = next, now
	err := p.End("no queues in namespace " + m.client.Opt.Namespace)
	incidents, unread := m.client.Admin.NamespaceIncidents(ctx)
	if failed = cmp.Or(failed, unread); err == nil {
		err = m.printIncidents(incidents, samples)
	}
	if m.goesOn && failed != nil && ctx.Err() == nil { // the next pass may read them
		m.out.Warn(failed.Error())
		failed = nil
	}
	return cmp.Or(err, failed)
}

// Rate is how many messages a second the queue gained (or, below 0, lost) since
// the pass before; nil when unknown.
func (m *Monitor) Rate(queue string, total int64, now time.Time) *float64 {
	before, known := m.Last[queue]
	seconds := now.Sub(m.At).Seconds()
	if !known || seconds <= 0 {
		return nil
	}
	r := float64(total-before) / seconds
	return &r
}

// top goes back to the upper left of a terminal; in a file the tables follow
// each other.
func (m *Monitor) top(now time.Time) {
	w := m.cmd.OutOrStdout()
	if m.out.Settings.JSON() {
		return
	}
	if m.out.SupportsEscapes(w) {
		_ = term.Printf(w, "\x1b[H\x1b[2J")
	} else if !m.At.IsZero() {
		_ = term.Printf(w, "\n")
	}
	_ = term.Printf(w, "namespace %s at %s\n", m.client.Opt.Namespace, now.Local().Format(term.ClockForm))
}
