// Package activity records what plugins do, and reads it back: statistics by version and message type, a log, the output of failed attempts, and the spans of failed, slow and sampled ones.
//
// Attempts only update memory, within fixed bounds. One goroutine per host writes to the broker, and counts what it cannot write as dropped.
package activity
