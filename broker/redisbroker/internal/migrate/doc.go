// Package migrate brings data that release 0.1 stored up to date: counters, indexes, the backlogs of conversation groups, and lock tokens.
package migrate
