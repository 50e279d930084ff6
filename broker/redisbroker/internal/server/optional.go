package server

import (
	"slices"
	"strings"
)

// optional maps the commands that Parley can work without to the consequence of lacking them.
var optional = map[string]string{
	"asking":         "reads and heartbeats fail while their hash slot migrates",
	"client|setname": "connections have no name in CLIENT LIST, and lose no feature",
	"command":        "clients use their own table of commands, and lose no feature",
	"info":           "memory use is unknown, the recovery fence rises only when a host reconnects, and a lease lost in a short failover may count as a failed attempt",
	"wait":           "durable queues do not work, and a planned failover can lose sends",
	"xsetid":         "a stream that another program has written to cannot be repaired",
}

// mayBeDenied reports whether a user may lack the permission for a command of Needs or ClusterNeeds. A script calls XSETID after its
// first writes, so that one is required wherever the server has it.
func mayBeDenied(command string) bool { return optional[command] != "" && command != "xsetid" }

// Unavailable is an optional command that cannot be used on a server.
type Unavailable struct {
	Command     string
	Unsupported bool // the server does not have it; otherwise the ACL denies it
	Consequence string
}

// classifyCommands sorts the commands that askRights named, leaving in lacks only required ones that an ACL can grant.
func (n *node) classifyCommands() {
	named := n.lacks.Commands
	n.config, n.lacks.Commands = true, nil
	for _, command := range named {
		switch command, unsupported := strings.CutPrefix(command, "!"); {
		case slices.Contains(wished, command):
			n.config = false
		case mayBeDenied(command), unsupported && optional[command] != "":
			n.unavailable = append(n.unavailable, Unavailable{command, unsupported, optional[command]})
		case unsupported:
			n.unsupported = append(n.unsupported, command)
		default:
			n.lacks.Commands = append(n.lacks.Commands, command)
		}
	}
}

// has reports whether an optional command can be used on the node.
func (n *node) has(command string) bool { return !isAmong(command, n.unavailable) }

func isAmong(command string, unavailable []Unavailable) bool {
	return slices.ContainsFunc(unavailable, func(u Unavailable) bool { return u.Command == command })
}
