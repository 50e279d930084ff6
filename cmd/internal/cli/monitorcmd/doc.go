// Package monitorcmd has the commands events, monitor, workers, trace, audit and doctor.
package monitorcmd
