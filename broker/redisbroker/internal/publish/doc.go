// Package publish fans out a topic's messages to its subscriptions. It evaluates the rules in Go and stores the copies atomically with the publish
// script. A script cannot evaluate SQL, so it gets the version of the rules that were used and rejects a stale one.
package publish
