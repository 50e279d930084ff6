// Package hostcmd has the commands that set up a namespace or run a host: apply, upgrade-format, serve, dev and demo.
package hostcmd
