// Package activity records what plugins do, and reads it back: statistics by version, a log, and the output of failed attempts.
//
// Attempts only update memory, within fixed bounds. One goroutine per host writes to the broker, and counts what it cannot write as dropped.
package activity
