package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"parley/api"
	"parley/broker"
)

// app is one run of the binary: what the system gave it. Tests give something else.
type app struct {
	stdout, stderr io.Writer
	stdin          io.Reader
	getenv         func(string) string
	connect        func(context.Context, connectOptions) (*connection, error)
}

// deps is what a group of commands works with.
type deps struct {
	settings *settings  // what the command line and the environment say
	out      *console   // prints
	conn     *connector // opens the broker
}

// deps makes the parts that all groups of commands share in this run.
func (a *app) deps() deps {
	s := &settings{getenv: a.getenv}
	out := &console{settings: s, stdout: a.stdout, stderr: a.stderr, stdin: a.stdin}
	return deps{s, out, &connector{settings: s, out: out, dial: a.connect}}
}

// run executes the command line args and returns its exit code. An error is one
// line on stderr. It may be called any number of times, also at once.
func run(ctx context.Context, args []string, stdout, stderr io.Writer, stdin io.Reader) int {
	a := &app{stdout: stdout, stderr: stderr, stdin: stdin, getenv: os.Getenv, connect: connect}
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
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return broker.ExitDone
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = api.ErrInterrupted
	}
	var file *fs.PathError
	if errors.As(err, &file) && errors.Is(file, syscall.EPIPE) { // as by "| head": whoever closed our output has seen enough
		return broker.ExitFailed
	}
	// An error that is not ours comes from cobra itself before any command ran:
	// a command that does not exist.
	if cmd == root && !isOurs(err) {
		var name string
		if _, none := fmt.Sscanf(err.Error(), "unknown command %q", &name); none == nil {
			err = unknownCommand(root, name)
		} else {
			err = usage("%v", err)
		}
	}
	d.out.report(cmd.CommandPath(), args, err)
	return broker.ExitCode(err)
}

// isOurs tells errors of Parley, which have a code and a remedy, from those of
// libraries.
func isOurs(err error) bool {
	var e *broker.Error
	return errors.As(err, &e)
}

// usage is an error of the command line itself.
func usage(format string, args ...any) error {
	return broker.ErrInvalid.With("%s", fmt.Sprintf(format, args...))
}

// maxErrorBytes is how much of an error is printed.
const maxErrorBytes = 16 << 10

// oneLine puts text on one line, so that a script can rely on one error being
// one line.
func oneLine(text string) string {
	if len(text) > maxErrorBytes { // it may quote what a file or a sender wrote
		text = strings.ToValidUTF8(text[:maxErrorBytes], "") + fmt.Sprintf("… (%d bytes)", len(text))
	}
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' }), "; ")
}
