package cli

import (
	"context"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"parley/host/guest"
	"parley/internal/server"
	"parley/internal/system/buildinfo"
)

// Main sets up the process, runs its command line and exits. version and commit are what the linker stamped, or empty.
func Main(version, commit string) {
	guest.CompileInChildProcesses()
	buildinfo.Version, buildinfo.Commit = version, commit
	server.ConfigureProcess()
	if os.Getenv("GOTRACEBACK") == "" {
		// Die by SIGABRT on a panic or a fatal signal. Go's default is exit 2, which here means invalid input and is never restarted.
		debug.SetTraceback("crash")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// The first signal asks for an orderly end; the next one, with its default
	// effect restored, ends at once.
	context.AfterFunc(ctx, stop)
	// A reader that closed our output is an error of the write, not the end of
	// the process: what is taken and not shown is given back.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr, os.Stdin))
}
