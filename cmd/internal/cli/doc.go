// Package cli is the parley command. It is a thin layer over packages client, admin and server: a command reads its flags, calls a use
// case and prints the result.
//
// This package assembles the command tree, and has help, completion and the end-to-end tests. Each noun has a package below it, named
// NOUNcmd. Package cmdutil has what they share, and package term all output.
//
// A command's Use line declares its arguments, unless it has Args.
// A command returns an error of package broker, which determines the exit code. It validates its flags in PreRunE, before it connects,
// so that a mistake costs no time and changes nothing. testdata/fields.golden has an example of every JSON line; scripts depend on them.
package cli
