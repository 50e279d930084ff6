package messagecmd

import (
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/model/convert"
)

// settle ends what receive --settle none began. It knows the delivery by its
// lock token alone.
func (g commands) settle() *cobra.Command {
	var how settling
	var s api.Settlement
	var progress string
	cmd := &cobra.Command{
		Use:   "settle PATH TOKEN complete|abandon|postpone|defer|dead-letter|renew",
		Short: "Settle a message that receive --settle none left locked, or renew its lock",
		Long: `Settle a message that receive --settle none left locked, or renew its lock.

On a job queue, complete takes a result and renew takes progress. Both exit 3 with JobCancelled once the job is
cancelled. After such a renew, stop working on the job and abandon its message.`,
		PreRunE: func(cmd *cobra.Command, args []string) error {
			how.verb = args[2]
			switch isGiven := cmd.Flags().Changed; {
			case isGiven("progress") && how.verb != settleRenew:
				return cmdutil.Usagef("--progress is only valid with renew")
			case (isGiven("result") || isGiven("result-file")) && how.verb != settleComplete:
				return cmdutil.Usagef("--result and --result-file are only valid with complete")
			}
			result, _, err := cmdutil.ReadTextOrFile(cmd, "result")
			if err != nil || how.verb == settleRenew {
				return err
			}
			s, err = how.settlement(args[0])
			s.Result = result
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			path, token := args[0], args[1]
			if how.verb == settleRenew {
				renewed, err := renew(cmd, c, path, token, progress)
				if err != nil {
					return err
				}
				return g.Out.Object(cmd, renewed, "outcome", renewed.Outcome, "locked until", renewed.LockedUntil)
			}
			settled, err := c.Admin.Settle(cmd.Context(), api.SettleRequest{Path: path, LockToken: token, Settlement: s})
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, settled, "outcome", settled.Outcome)
		}),
	}
	how.flags(cmd)
	f := cmd.Flags()
	f.String("result", "", "with complete, the job's result")
	f.String("result-file", "", `with complete, a file with the job's result; "-" is standard input`)
	f.StringVar(&progress, "progress", "", "with renew, the job's progress, at most 1 KiB")
	return cmd
}

func renew(cmd *cobra.Command, c *cmdutil.Link, path, token, progress string) (api.Settled, error) {
	if cmd.Flags().Changed("progress") {
		return c.Admin.RenewWithProgress(cmd.Context(), path, token, []byte(progress))
	}
	return c.Admin.Renew(cmd.Context(), path, token)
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
	f.Var(cmdutil.DurationFlag{To: &s.delay}, "delay", "with abandon or postpone, the delay before redelivery (default: their backoff)")
	f.StringArrayVar(&s.props, "prop", nil, "with abandon or dead-letter, a property to set or replace; same format as for send")
	f.StringArrayVar(&s.removed, "prop-remove", nil, "with abandon or dead-letter, the name of a property to remove")
	cmdutil.AliasFlag(f, "remove-prop", "prop-remove")
}

// changes reports whether the message is to have other properties.
func (s *settling) changes() bool { return len(s.props)+len(s.removed) > 0 }

// settlement builds and validates the settlement before anything is received.
func (s *settling) settlement(path string) (api.Settlement, error) {
	result := api.Settlement{Action: api.Action(s.verb), Reason: s.reason, Description: s.description, RemoveProperties: s.removed}
	switch {
	case s.reason != "" && s.verb != settleDeadLetter:
		return result, cmdutil.Usagef("--reason is only valid with dead-letter")
	case s.changes() && s.verb != settleAbandon && s.verb != settleDeadLetter:
		return result, cmdutil.Usagef("--prop and --prop-remove are only valid with abandon and dead-letter")
	case s.delay >= 0 && s.verb != settleAbandon && result.Action != api.ActionPostpone:
		return result, cmdutil.Usagef("--delay is only valid with abandon and postpone")
	case s.changes() && convert.IsDeadLetterPath(path):
		return result, cmdutil.Usagef("messages in %s cannot be modified: remove --prop and --prop-remove", path)
	}
	var changed api.Outgoing
	if err := cmdutil.SetProperties(&changed, s.props); err != nil {
		return result, err
	}
	for _, name := range s.removed {
		if _, has := changed.Properties[name]; has || name == "" {
			return result, cmdutil.Usagef("--prop-remove must name a property that --prop does not set, got %q", name)
		}
	}
	result.Properties, result.PropertyTypes = changed.Properties, changed.PropertyTypes
	if s.delay >= 0 {
		result.Delay = &s.delay
	}
	_, err := convert.StoredSettlement(result, path)
	return result, err
}
