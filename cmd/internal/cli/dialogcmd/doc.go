// Package dialogcmd has the command dialog.
package dialogcmd
