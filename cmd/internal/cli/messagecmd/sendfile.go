package messagecmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/english"
)

// sentFile is the file of send --from-ndjson.
type sentFile struct {
	out  *term.Console
	name string
	in   *os.File // nil: standard input
}

// alone refuses what else describes a message, and opens the file.
func (f *sentFile) alone(cmd *cobra.Command, args []string) (err error) {
	if len(args) > 1 {
		return cmdutil.Usagef("--from-ndjson takes every field from the file: remove %q", args[1])
	}
	own := cmd.NonInheritedFlags()
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		if err == nil && flag.Name != "from-ndjson" && own.Lookup(flag.Name) != nil {
			err = cmdutil.Usagef("--from-ndjson takes every field from the file: remove --%s", flag.Name)
		}
	})
	if err != nil || f.name == "-" {
		return err
	}
	if f.in, err = os.Open(f.name); err != nil {
		return cmdutil.Usagef("--from-ndjson %s cannot be read: %v", f.name, errors.Unwrap(err))
	}
	return nil
}

// send sends the lines. A regular file can be read twice, so it is validated in full first.
func (f *sentFile) send(cmd *cobra.Command, c *cmdutil.Link, queue string) error {
	req := api.NDJSONRequest{Queue: queue, Input: cmd.InOrStdin(), Name: f.name, OnDialogMessage: sync.OnceFunc(func() {
		f.out.Warn("dialog messages are sent as plain messages, without their conversation and priority; parley deadletter resubmit keeps both")
	})}
	if f.in != nil {
		defer func() { _ = f.in.Close() }()
		req.Input = f.in
	}
	if _, err := c.Admin.Queue(cmd.Context(), queue); err != nil && !errors.Is(err, broker.ErrForbidden) { // a sender may not read it
		return err
	}
	total := 0
	if info, err := f.in.Stat(); err == nil && info.Mode().IsRegular() {
		if total, err = c.Admin.CheckNDJSON(cmd.Context(), req); err != nil {
			return err
		}
		if _, err := f.in.Seek(0, io.SeekStart); err != nil {
			return err
		}
	}
	progress := f.out.Progress("sending "+f.name, total)
	req.Progress = progress.Add
	sent, err := c.Admin.SendNDJSON(cmd.Context(), req)
	progress.End()
	if err != nil {
		return f.stopped(sent, err)
	}
	if sent.Unrouted > 0 {
		f.out.Warn(fmt.Sprintf("no subscription selected %d of the messages, so the topic dropped them", sent.Unrouted))
	}
	return f.out.Object(cmd, sent, "queue", queue, "count", sent.Count, "duplicates", sent.Duplicates, "sequence number", sent.First, "last", sent.Last)
}

// stopped says how far the send came, and how to continue.
func (f *sentFile) stopped(sent api.BatchReceipt, err error) error {
	accepted := english.Plural(sent.Count, "message") + " of " + f.name
	switch {
	case errors.Is(err, broker.ErrUnknownStored):
		return fmt.Errorf("%s accepted, up to line %d; the next lines may be stored too: %w", accepted, sent.Lines, err)
	case sent.Lines == 0:
		return fmt.Errorf("no message was accepted: %w", err)
	}
	return fmt.Errorf("%s were accepted, up to line %d; fix the error, then send the remaining lines (tail -n +%d < %s | %s): %w",
		accepted, sent.Lines, sent.Lines+1, english.ShellWord(f.name), english.Command("send %s --from-ndjson -", sent.Queue), err)
}
