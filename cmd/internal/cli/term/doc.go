// Package term writes the command line's output: tables that fit the terminal, JSON lines, errors and progress. It makes users' text harmless first.
package term
