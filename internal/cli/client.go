package cli

import (
	"parley/admin"
	"parley/broker"
	"parley/client"
)

// connection is what a command has of the broker.
type connection struct {
	Client *client.Client
	Admin  *admin.Admin

	broker.Sender
	broker.Receiver
	broker.Peeker
	broker.Dialogs
	broker.DialogVerbs
	broker.DialogInspector
	broker.MessageAdmin
	broker.Sessions
	dead  broker.DeadLetters
	many  broker.ManyDeadLetters
	admin broker.Admin
	audit broker.Auditor
	hosts broker.Hosts
	trail broker.Trail
	plugs broker.Deployments

	opt   connectOptions
	close func()
}

// connectOptions says which broker to connect to.
type connectOptions struct {
	url           string // may hold a password: never printed
	access        client.Credentials
	namespace     string
	name          string // of this process, for people who look at events and locks
	urlFrom       string // who said the url: see origin
	namespaceFrom string
	allowEviction bool
	log           func(msg string, args ...any) // takes the broker's warnings; nil: nobody does
}
