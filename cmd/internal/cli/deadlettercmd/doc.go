// Package deadlettercmd has the commands deadletter and bulk.
package deadlettercmd
