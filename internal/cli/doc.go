// Package cli is the parley command: it runs plugins, and people and
// scripts work with a broker through it.
//
// It owns what people meet: commands, flags, the configuration file, tables,
// JSON and exit codes. It may use every package but test helpers, and nothing
// imports it. What a message, a queue or an attempt is, and what Redis has of
// it, the packages below decide: a command reads its flags, calls one role of
// package broker, and prints what it got.
//
// # The parts of a run
//
// [run] executes one command line. main calls it, and so do the tests. It gives
// each group of commands three parts, its [deps]:
//
//   - [settings] are the flags that every command has, with their twins in the
//     environment, and the words that are never printed.
//   - [console] is what is printed: tables and JSON, errors and warnings,
//     progress and questions.
//   - [connector] opens the broker that the settings name, as a [client] with a
//     field for each role.
//
// # Where things are
//
//   - root.go lists all commands; each has a file, named after it.
//   - fields.go and fields….go state what is printed as JSON, and nothing else
//     does. testdata/fields.golden shows all of it: scripts depend on it.
//   - table.go lays rows out for a terminal, output.go has what is common to
//     tables and JSON, and visible.go makes the text of others harmless.
//   - serve.go runs a host: it loads plugins, applies the file, and hands over to
//     package host. starting.go compiles plugins, publish.go tells operators what
//     the host does.
//   - dev.go and dev….go run plugins while they are written: serve on an embedded
//     broker, with a new version of a plugin whenever its sources change.
//   - Package config reads the file, package demo tells the story of the demo, and
//     package pluginbuild compiles folders.
//
// # Errors
//
// A command returns an error of package broker, whose code makes the exit code.
// [usage] is the error for a command line that cannot be right. It comes before
// the command connects, from PreRunE, so that a mistake costs no time and changes
// nothing.
package cli
