// Package monitorcmd has the commands events, monitor, trace, audit and doctor.
package monitorcmd
