package cmdutil

import (
	"parley/admin"
	"parley/client"
)

// Connection is what a command has of the broker.
type Connection struct {
	Client *client.Client
	Admin  *admin.Admin

	Opt   ConnectOptions
	Close func()
}

// ConnectOptions says which broker to connect to.
type ConnectOptions struct {
	URL           string // may hold a password: never printed
	access        client.Credentials
	Namespace     string
	name          string // of this process, for people who look at events and locks
	urlFrom       string // who said the url: see origin
	namespaceFrom string
	allowEviction bool
	isRemote      bool                          // URL is a host's, and Namespace may be empty
	Log           func(msg string, args ...any) // takes the broker's warnings; nil: nobody does

	environment     string // that the command is for; "": any
	hostEnvironment string // that the hosts run, once connected; "": unknown
	hasFile         bool
	fileRedis       string // the host.redis that a remote takes the place of
}

// HasEnvironment reports whether the command is for one environment only.
func (o *ConnectOptions) HasEnvironment() bool { return o.environment != "" }
