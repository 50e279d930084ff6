// Package compat tests that this build opens the stored data of every release, and runs what the manual of the last release shows.
// The tests build the releases from git history and need the build tag compat. Run them with make test-compat.
//
// By default only the last release is built and tested. The flag -releases=older selects all the others, and -releases=all both.
package compat
