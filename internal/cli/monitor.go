package cli

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
)

// monitor makes one pass with --once, and else one each interval.
func (g watchCommands) monitor() *cobra.Command {
	interval := time.Second
	var once, hosts bool
	cmd := &cobra.Command{
		Use:   "monitor [--interval D] [--once] [--hosts]",
		Short: "Watch the queues: counts, activation, and how fast each fills or drains",
		Long: `Watch the queues: counts, activation, and how fast each fills or drains.

ACTIVATION is the state of the queue monitor on the most active host: INACTIVE (no messages are ready), NOTIFIED
(messages are waiting and a reader was started) or RECEIVES_OCCURRING (readers are receiving). "plugin cannot run" means
that the plugin fails to start or its broker calls get no response. It is retried automatically, its messages wait
without counting attempts, and -o json shows the cause.

--hosts prints one line per host and queue, with counters since the host started.`,
		Args: exactly(),
		PreRunE: func(*cobra.Command, []string) error {
			if interval < 100*time.Millisecond {
				return usage("--interval must be at least 100ms, got %v", interval)
			}
			return nil
		},
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, _ []string) error {
			m := monitor{out: g.out, cmd: cmd, client: c, hosts: hosts}
			if once {
				return m.pass(time.Now())
			}
			return m.run(interval)
		}),
	}
	cmd.Flags().Var(span{&interval}, "interval", "refresh interval")
	cmd.Flags().BoolVar(&once, "once", false, "print once and exit")
	cmd.Flags().BoolVar(&hosts, "hosts", false, "show each host's queue monitors instead of the queues")
	return cmd
}

// monitor shows all queues again and again.
type monitor struct {
	out    *console
	cmd    *cobra.Command
	client *connection
	hosts  bool             // show the monitors of hosts
	goesOn bool             // until it is interrupted
	last   map[string]int64 // messages of each queue at the pass before
	at     time.Time        // of the pass before
}

// run makes a pass each interval until the command is interrupted, which is its
// ordinary end.
func (m *monitor) run(interval time.Duration) error {
	m.goesOn = true
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		if err := m.pass(time.Now()); err != nil {
			if m.cmd.Context().Err() != nil {
				return nil
			}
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
func (m *monitor) pass(now time.Time) error {
	ctx := m.cmd.Context()
	if m.hosts {
		hosts, err := m.client.Admin.Hosts(ctx)
		if err != nil {
			return err
		}
		m.top(now)
		m.at = now
		return m.perHost(now, hosts)
	}
	samples, failed := m.client.Admin.Monitor(ctx)
	if failed != nil && len(samples) == 0 {
		return failed
	}
	m.top(now)
	p := m.out.rows(m.cmd, "QUEUE", "STATUS", "ACTIVATION", "RUNNING", "READERS", "READY", "LOCKED", "RETRYING", "SCHEDULED", "DEAD", "TRANSMISSION", "TOTAL", "PER SECOND")
	next := make(map[string]int64, len(samples))
	var infos []broker.QueueInfo
	for _, q := range samples {
		n := q.Counts
		q.Time, q.PerSecond, next[q.Name] = api.Time(now), m.rate(q.Name, n.Total, now), n.Total
		change := "-"
		if q.PerSecond != nil {
			change = fmt.Sprintf("%+.1f", *q.PerSecond)
		}
		state, running := any(nil), any(nil)
		if q.Activation != nil {
			state, running = q.Activation.StateText(), q.Activation.Running
		}
		p.row(q, q.Name, q.Status, state, running, q.Readers, n.Ready, n.Locked, n.Retrying, n.Scheduled, n.DeadLetter, n.Transmission, n.Total, change)
		if q.Info != nil {
			infos = append(infos, *q.Info)
		}
	}
	m.last, m.at = next, now
	err := p.end("no queues in namespace " + m.client.opt.namespace)
	if err == nil && !p.json {
		err = writeDisabled(m.cmd, infos)
	}
	if m.goesOn && failed != nil { // the next pass may read them
		m.out.warn(failed.Error())
		failed = nil
	}
	return cmp.Or(err, failed)
}

// rate is how many messages a second the queue gained (or, below 0, lost) since
// the pass before; nil when unknown.
func (m *monitor) rate(queue string, total int64, now time.Time) *float64 {
	before, known := m.last[queue]
	seconds := now.Sub(m.at).Seconds()
	if !known || seconds <= 0 {
		return nil
	}
	r := float64(total-before) / seconds
	return &r
}

// top goes back to the upper left of a terminal; in a file the tables follow
// each other.
func (m *monitor) top(now time.Time) {
	w := m.cmd.OutOrStdout()
	if m.out.settings.json() {
		return
	}
	if m.out.commands(w) {
		_ = printf(w, "\x1b[H\x1b[2J")
	} else if !m.at.IsZero() {
		_ = printf(w, "\n")
	}
	_ = printf(w, "namespace %s at %s\n", m.client.opt.namespace, now.Local().Format(clockForm))
}
