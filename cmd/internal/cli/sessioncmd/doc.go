// Package sessioncmd has the command session.
package sessioncmd
