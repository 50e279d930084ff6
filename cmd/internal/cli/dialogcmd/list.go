package dialogcmd

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
)

// list prints endpoints as they come, since a namespace may have any number of them.
func (g commands) list() *cobra.Command {
	var filter api.EndpointFilter
	var most int
	cmd := &cobra.Command{
		Use:   "list [--queue Q] [--state ST] [--service S] [--group G] [--unanswered] [--at-most N]",
		Short: "List conversation endpoints",
		Long: `List conversation endpoints. For alerting, --at-most N exits with 1 if there are more than N.

State DI means that the far side has ended the conversation and this side has not. Many DI endpoints usually indicate a
handler that never ends its conversations.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			p := g.Out.Rows(cmd, "HANDLE", "STATE", "QUEUE", "SERVICE", "FAR SERVICE", "WAITING", "IN TRANSMISSION", "EXPIRES", "SENT", "RECEIVED", "SKIPPED", "UNANSWERED SINCE", "GROUP")
			n := 0
			err := c.Admin.EachEndpoint(cmd.Context(), filter, func(e api.Endpoint) bool {
				n++
				p.Row(e, e.ConversationHandle, e.State, e.Queue, e.ServiceName, e.FarServiceName, e.Waiting, e.InTransmission, e.ExpiresAt,
					countCell(e.NextSend), countCell(e.NextReceive), e.Skipped, e.UnansweredSince, e.GroupName())
				return p.Err == nil
			})
			if err != nil {
				return err
			}
			if err := p.End("no conversations"); err != nil || most < 0 || n <= most {
				return err
			}
			return broker.ErrConversations.With("%d are listed, at most %d were expected; find the handler that does not end them", n, most)
		}),
		PreRunE: func(*cobra.Command, []string) error {
			if state := filter.State; state != "" && broker.State(state).Description() == state {
				return cmdutil.Usagef("--state must be SO, CO, DI, DO, ER or CD, got %q", state)
			}
			return nil
		},
	}
	cmd.Flags().IntVar(&most, "at-most", -1, "exit with 1 if there are more endpoints than this; -1 for no limit")
	cmd.Flags().StringVar(&filter.Queue, "queue", "", "only those of this queue")
	cmd.Flags().StringVar(&filter.State, "state", "", "only those in this state: SO started, CO conversing, DI ended by the far side, DO ended by this side, ER failed, CD closed")
	cmd.Flags().StringVar(&filter.Service, "service", "", "only those with this service on either side, oldest first")
	cmd.Flags().StringVar(&filter.Group, "group", "", "only those in this conversation group, oldest first")
	cmd.Flags().BoolVar(&filter.Unanswered, "unanswered", false, "only initiators that have received nothing since they last sent, longest wait first")
	return cmd
}

// countCell is empty for a side that has ended.
func countCell(count *int64) any {
	if count == nil {
		return ""
	}
	return *count
}
