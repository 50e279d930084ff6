package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

// app is one run of the binary: what the system gave it. Tests give something else.
type app struct {
	stdout, stderr io.Writer
	stdin          io.Reader
	getenv         func(string) string
}

// deps makes the parts that all groups of commands share in this run.
func (a *app) deps() cmdutil.Deps {
	s := &cmdutil.Settings{OutputOptions: term.OutputOptions{Getenv: a.getenv}}
	out := &term.Console{Settings: &s.OutputOptions, Stdout: a.stdout, Stderr: a.stderr, Stdin: a.stdin}
	return cmdutil.Deps{Settings: s, Out: out, Conn: &cmdutil.Connector{Settings: s, Out: out}}
}

// run executes the command line args and returns its exit code. An error is one
// line on stderr. It may be called any number of times, also at once.
func run(ctx context.Context, args []string, stdout, stderr io.Writer, stdin io.Reader) int {
	a := &app{stdout: stdout, stderr: stderr, stdin: stdin, getenv: os.Getenv}
	return a.run(ctx, args)
}

// run parses args, runs the command that they name, and turns its error into
// one line and an exit code.
func (a *app) run(ctx context.Context, args []string) int {
	d := a.deps()
	root := rootCommand(d)
	root.SetArgs(args)
	root.SetOut(a.stdout)
	root.SetErr(a.stderr)
	root.SetIn(a.stdin)
	addCompletion(d, root, args)
	cmd, err := d.Settings.ReadCommandLine(root, args)
	if err == nil {
		cmd, err = root.ExecuteContextC(ctx)
	}
	if err == nil {
		return broker.ExitDone
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = api.ErrInterrupted
	}
	if file, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(file, syscall.EPIPE) { // as by "| head": the reader has seen enough
		return broker.ExitFailed
	}
	// An error that is not ours comes from cobra itself before any command ran:
	// a command that does not exist.
	if cmd == root && !cmdutil.IsParleyError(err) {
		var name string
		if _, none := fmt.Sscanf(err.Error(), "unknown command %q", &name); none == nil {
			err = cmdutil.UnknownCommand(root, name)
		} else {
			err = cmdutil.Usagef("%v", err)
		}
	}
	d.Out.Report(cmd.CommandPath(), d.Settings.WantsJSON(args), err)
	return broker.ExitCode(err)
}
