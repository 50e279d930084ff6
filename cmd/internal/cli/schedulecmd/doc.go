// Package schedulecmd has the command schedule.
package schedulecmd
