// Package deadlettercmd has the command deadletter.
package deadlettercmd
