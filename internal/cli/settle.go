package cli

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
)

// settle ends what receive --settle none began. It knows the delivery by its
// lock token alone.
func (g messageCommands) settle() *cobra.Command {
	var how settling
	cmd := &cobra.Command{
		Use:   "settle PATH TOKEN complete|abandon|defer|dead-letter|renew",
		Short: "Settle a message that receive --settle none left locked, or renew its lock",
		Args:  exactly("PATH", "TOKEN", "complete|abandon|defer|dead-letter|renew"),
		PreRunE: func(_ *cobra.Command, args []string) error {
			if args[2] == settleRenew {
				return nil
			}
			how.verb = args[2]
			_, err := how.settlement(args[0])
			return err
		},
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			path, token, verb := args[0], args[1], args[2]
			if verb == settleRenew {
				until, err := c.Renew(cmd.Context(), path, token)
				if err != nil {
					return err
				}
				return g.out.object(cmd, api.Settled{LockToken: token, Outcome: "renewed", LockedUntil: api.Time(until)}, "outcome", "renewed", "locked until", until)
			}
			s, err := how.settlement(path)
			if err != nil {
				return err
			}
			res, err := c.Settle(cmd.Context(), path, token, s)
			if err == nil {
				err = res.Err
			}
			if err != nil {
				return err
			}
			j := api.Settled{LockToken: token, Outcome: api.Outcome(res.Consequence)}
			return g.out.object(cmd, j, "outcome", j.Outcome)
		}),
	}
	how.flags(cmd)
	return cmd
}

// settling is how messages are settled, as the flags of receive and settle say.
type settling struct {
	verb, reason, description string
	delay                     time.Duration // of an abandon; below 0: the queue's retry pause
	props, removed            []string
}

// flags adds those that go with a verb.
func (s *settling) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.reason, "reason", "", "dead-letter reason")
	f.StringVar(&s.description, "description", "", "dead-letter description, or the error of an abandon")
	s.delay = -1
	f.Var(span{&s.delay}, "delay", "with abandon, the delay before redelivery (default: the queue's retry backoff)")
	f.StringArrayVar(&s.props, "prop", nil, "with abandon, a property to set or replace; same format as for send")
	f.StringArrayVar(&s.removed, "prop-remove", nil, "with abandon, the name of a property to remove")
	aliasFlag(f, "remove-prop", "prop-remove")
}

// settlement is what the verb does to a delivery of path. What cannot be done
// there is refused here, before anything is taken.
func (s *settling) settlement(path string) (broker.Settlement, error) {
	if s.reason != "" && s.verb != settleDeadLetter {
		return broker.Settlement{}, usage("--reason is only valid with dead-letter")
	}
	if (s.delay >= 0 || s.changes()) && s.verb != settleAbandon {
		return broker.Settlement{}, usage("--delay, --prop and --prop-remove are only valid with abandon")
	}
	switch s.verb {
	case settleComplete:
		return broker.Settlement{Verdict: broker.VerdictCommit}, nil
	case settleAbandon:
		return s.abandon(path)
	case settleDeadLetter:
		if isDeadLetter(path) {
			return broker.Settlement{}, broker.ErrDeadLetterAgain.With("%s keeps its messages until they are completed, resubmitted or purged", path)
		}
		return broker.Settlement{Verdict: broker.VerdictDeadLetter, Reason: s.reason, Description: s.description}, nil
	case settleDefer:
		if isDeadLetter(path) {
			return broker.Settlement{}, broker.ErrDeferDead.With("%s keeps its messages until they are completed, resubmitted or purged", path)
		}
		return broker.Settlement{Verdict: broker.VerdictDefer}, nil
	}
	return broker.Settlement{}, usage("unknown settle action %q: use complete, abandon, defer or dead-letter", s.verb)
}

// changes reports whether the message is to have other properties.
func (s *settling) changes() bool { return len(s.props)+len(s.removed) > 0 }

// abandon is a failed delivery, with what the message is to have for the next.
func (s *settling) abandon(path string) (broker.Settlement, error) {
	if s.changes() && isDeadLetter(path) {
		return broker.Settlement{}, usage("messages in %s cannot be modified: remove --prop and --prop-remove", path)
	}
	var m broker.Outgoing
	for _, p := range s.props {
		if err := setProperty(&m, p); err != nil {
			return broker.Settlement{}, err
		}
	}
	for _, name := range s.removed {
		if _, has := m.Properties[name]; has || name == "" {
			return broker.Settlement{}, usage("--prop-remove must name a property that --prop does not set, got %q", name)
		}
	}
	return broker.Settlement{
		Verdict: broker.VerdictRollback, FailReason: broker.ReasonHandlerError, FailText: cmp.Or(s.description, "abandoned by its receiver"),
		Pause: s.delay, Properties: m.Properties, PropertyTypes: m.PropertyTypes, Removed: s.removed,
	}, nil
}
