package inadmin

import (
	"parley/host"
	"parley/host/guest"
)

// TestVersion is a plugin version that a host has loaded for one test run.
type TestVersion struct {
	*guest.Plugin
	Queue   string
	Secrets *guest.Secrets
	Count   func(*host.Result) // adds an attempt to the plugin's usage
}
