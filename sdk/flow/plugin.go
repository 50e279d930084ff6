package flow

import (
	"context"

	"parley/sdk"
)

// Handle makes function the plugin's handler. Call it from init. The plugin's queue needs the setting jobs: {}.
func Handle[I, O any](function func(*Workflow, I) (O, error)) {
	r := NewRunner(function)
	sdk.Handle(func(u *sdk.Unit) error {
		return r.Run(context.WithValue(context.Background(), unitKey{}, u), u.Message(0).ID(), pluginHost{})
	})
}

// pluginHost is the Host behind the ABI.
type pluginHost struct{}
