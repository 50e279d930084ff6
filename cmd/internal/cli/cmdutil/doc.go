// Package cmdutil has what all commands share: global flags, the connection, argument checks, confirmation prompts and common flag sets.
package cmdutil
