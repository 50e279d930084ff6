// Package compat tests this build against every release: stored data, Go API, command line, JSON output, config keys and metrics.
// The tests build the releases from git history and need the build tag compat. Run them with make test-compat.
//
// By default only the last release is built and tested. The flag -releases=older selects all the others, and -releases=all both.
package compat
