// Package hostcmd has the commands that take a config file or run a host: apply, serve, dev and demo.
package hostcmd
