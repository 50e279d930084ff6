package cmdutil

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/timestamp"
)

// maxBodyBytes bounds reading a body. It is far above any queue's limit, so that the broker's error, which names that limit, comes first.
const maxBodyBytes = 128 << 20

// MessageFlags is the flags that describe a message.
type MessageFlags struct {
	out                               *term.Console
	body, File, Kind, ID, Session, At string
	Props                             []string
	TTL, Delay                        time.Duration
	Standard                          broker.StandardProperties
}

// Flags adds the flags that send and dialog send have in common.
func (o *MessageFlags) Flags(out *term.Console, cmd *cobra.Command) {
	o.out = out
	f := cmd.Flags()
	o.BodyFlags(cmd, "the body as text (default: standard input, unless it is a terminal)")
	f.StringVar(&o.Kind, "type", "", "message type (default "+broker.TypeDefault+")")
	f.StringArrayVar(&o.Props, "prop", nil, "a property: key=text, key:=9 for a number, key:=true, or key:=@2026-11-30T00:00:00Z for a timestamp; repeat for each key")
	StandardFlags(cmd, &o.Standard)
}

// BodyFlags adds --body, which usage describes, and --body-file.
func (o *MessageFlags) BodyFlags(cmd *cobra.Command, usage string) {
	cmd.Flags().StringVar(&o.body, "body", "", usage)
	cmd.Flags().StringVar(&o.File, "body-file", "", `file with the body; "-" is standard input`)
	Selects(cmd, "body-file")
}

// OptionalBody is ReadBody for a command that reads standard input only if it is told to.
func (o *MessageFlags) OptionalBody(cmd *cobra.Command) ([]byte, error) {
	if o.File == "" {
		return []byte(o.body), nil
	}
	return o.ReadBody(cmd)
}

// Message builds the message; rest is what follows the entity or handle:
// nothing, or "-" for standard input.
func (o *MessageFlags) Message(cmd *cobra.Command, rest []string) (broker.Outgoing, error) {
	m := broker.Outgoing{MessageID: o.ID, SessionID: o.Session, Type: o.Kind, TTL: o.TTL, Delay: o.Delay, StandardProperties: o.Standard}
	if len(rest) > 0 {
		if rest[0] != "-" {
			return m, Usagef("%q is one argument too many: give the body with --body", rest[0])
		}
		if o.File != "" {
			return m, Usagef("both --body-file and - are given: give one")
		}
		o.File = "-"
	}
	if o.At != "" {
		at, err := timestamp.Parse(o.At)
		if err != nil {
			return m, Usagef("--at must be a timestamp such as 2026-01-31T02:00:00Z, got %q", o.At)
		}
		if o.Delay != 0 {
			return m, Usagef("both --delay and --at are given: give one")
		}
		m.At = at
	}
	if err := SetProperties(&m, o.Props); err != nil {
		return m, err
	}
	body, err := o.ReadBody(cmd)
	m.Body = body
	return m, err
}

// ReadBody takes the body from the one place that was named, and never waits
// for a person who does not know of it.
func (o *MessageFlags) ReadBody(cmd *cobra.Command) ([]byte, error) {
	said := cmd.Flags().Changed("body")
	switch {
	case o.File == "" && said:
		return []byte(o.body), nil
	case said:
		return nil, Usagef("both --body and --body-file are given: give one")
	case o.File == "" && o.out.OnTerminal():
		return nil, Usagef(`there is no body: give --body or --body-file, or - to type one and end it with Ctrl-D; --body "" sends an empty message`)
	case o.File == "":
		o.File = "-"
	}
	return ReadInput(cmd, "body", o.File)
}

// ReadTextOrFile returns the value of --WHAT, or what --WHAT-file names. It rejects both together.
func ReadTextOrFile(cmd *cobra.Command, what string) (data []byte, isGiven bool, err error) {
	switch text, file := cmd.Flag(what), cmd.Flag(what+"-file"); {
	case text.Changed && file.Changed:
		err = Usagef("both --%s and --%[1]s-file are given: give one", what)
	case text.Changed:
		data = []byte(text.Value.String())
	case file.Changed:
		data, err = ReadInput(cmd, what, file.Value.String())
	default:
		return nil, false, nil
	}
	return data, true, err
}

// ReadInput reads the file that the flag --WHAT-file names, or standard input for "-".
func ReadInput(cmd *cobra.Command, what, file string) ([]byte, error) {
	in := cmd.InOrStdin()
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, Usagef("--%s-file %s cannot be read: %v", what, file, errors.Unwrap(err))
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	data, err := io.ReadAll(io.LimitReader(in, maxBodyBytes+1))
	if err != nil {
		return nil, Usagef("the %s cannot be read: %v", what, err)
	}
	if len(data) > maxBodyBytes {
		return nil, broker.ErrMessageSize.With("the %s has more than %d bytes", what, maxBodyBytes)
	}
	return data, nil
}
