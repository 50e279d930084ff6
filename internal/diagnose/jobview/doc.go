// Package jobview decides what the CLI and the console show of a job: the wording of its error, and which entries of a long timeline.
package jobview
