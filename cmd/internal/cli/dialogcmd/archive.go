package dialogcmd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/timestamp"
)

const transcriptPage = 1000

func (g commands) archive() *cobra.Command {
	var req api.ArchiveRequest
	var handle, since, until string
	cmd := &cobra.Command{
		Use:   "archive QUEUE [--service S] [--since T] [--until T] | --conversation HANDLE",
		Short: "List a queue's ended conversations, or show the messages of one",
		Long: `List the conversations that have ended on a queue with retention: on and archive: on, newest first, with how each ended.
--conversation shows all messages of one, oldest first: received (status 0) and sent (3).

A queue with archive_database needs -f or --remote. See parley docs dialogs.`,
		PreRunE: func(cmd *cobra.Command, _ []string) (err error) {
			isGiven := cmd.Flags().Changed
			if isGiven("conversation") && slices.ContainsFunc([]string{"service", "since", "until", "max"}, isGiven) {
				return cmdutil.Usagef("--conversation shows a whole conversation: remove --service, --since, --until and --max")
			}
			if req.Max < 1 {
				return cmdutil.Usagef("--max must be at least 1, got %d", req.Max)
			}
			now := time.Now()
			if req.Since, err = timestamp.ParseTime("--since", since, now); err == nil {
				req.Until, err = timestamp.ParseTime("--until", until, now)
			}
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, l *cmdutil.Link, args []string) error {
			if req.Queue = args[0]; cmd.Flags().Changed("conversation") {
				return g.printTranscript(cmd, l, api.TranscriptRequest{Queue: req.Queue, Handle: handle, Max: transcriptPage})
			}
			return g.printArchive(cmd, l, req)
		}),
	}
	f := cmdutil.WithHistoryFlag(cmd).Flags()
	f.Lookup("file").Usage = "config file that defines the queue's archive_database"
	f.Var(cmdutil.HandleFlag{To: &handle}, "conversation", "show the messages of the conversation with this handle")
	f.StringVar(&req.Service, "service", "", "only conversations of this service of the queue")
	f.StringVar(&since, "since", "", "only those that ended since this time: a duration (15m), a time of day (02:30) or a timestamp (2026-01-31T02:00:00Z)")
	f.StringVar(&until, "until", "", "only those that ended before this time; same formats as --since")
	f.IntVar(&req.Max, "max", api.DefaultPageSize, "maximum number of conversations")
	return cmd
}

func (g commands) printArchive(cmd *cobra.Command, l *cmdutil.Link, req api.ArchiveRequest) error {
	p := g.Out.Rows(cmd, "HANDLE", "SERVICE", "FAR SERVICE", "ENDED", "OUTCOME", "ERROR")
	for hasMore := true; hasMore && req.Max > 0 && p.Err == nil; hasMore = req.Cursor != "" {
		dialogs, next, err := l.Admin.ArchivedDialogs(cmd.Context(), req)
		if err != nil {
			_ = p.Flush() // err says more
			return err
		}
		for _, d := range dialogs {
			var failure string
			if d.ErrorCode != 0 {
				failure = fmt.Sprintf("%d: %s", d.ErrorCode, term.Preview([]byte(d.ErrorDescription)))
			}
			p.Row(d, d.ConversationHandle, d.Service, d.FarService, d.EndedTime, strings.ReplaceAll(d.Outcome, "_", " "), failure)
		}
		req.Cursor, req.Max = next, req.Max-len(dialogs)
	}
	err := p.End("no archived conversations match; --service takes a service of this queue, which archives only with retention: on and archive: on")
	if err == nil && req.Cursor != "" {
		g.Out.Warn("there are more conversations: raise --max")
	}
	return err
}

func (g commands) printTranscript(cmd *cobra.Command, l *cmdutil.Link, req api.TranscriptRequest) error {
	p := g.Out.Rows(cmd, term.RetainedColumns...)
	for hasMore := true; hasMore && p.Err == nil; hasMore = req.Cursor != "" {
		page, err := l.Admin.Transcript(cmd.Context(), req)
		if err != nil {
			_ = p.Flush() // err says more
			return err
		}
		for _, row := range page.Messages {
			p.Row(row, term.RetainedCells(&row)...)
		}
		req.Cursor = page.Next
	}
	return p.End("the conversation ended before this side had received or sent a message")
}
