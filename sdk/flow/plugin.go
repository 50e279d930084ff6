package flow

import (
	"context"

	"parley/sdk"
)

// Handle makes function the plugin's handler. Call it from init. The plugin's queue needs the setting jobs: {}.
func Handle[I, O any](function func(*Workflow, I) (O, error)) {
	handler := Handler(function)
	sdk.Handle(func(u *sdk.Unit) error { return handler(u, u.Message(0)) })
}

// Handler makes function an entry of an sdk.ByType, for a plugin with several workflows or other handlers.
func Handler[I, O any](function func(*Workflow, I) (O, error)) func(*sdk.Unit, sdk.Message) error {
	r := NewRunner(function)
	r.functions = &ofPlugin
	return func(u *sdk.Unit, m sdk.Message) error {
		return r.follow(context.WithValue(u.Context(), unitKey{}, u), pluginHost{}, func() (string, string) { return m.ID(), m.Type() })
	}
}

// ofPlugin is shared by all workflows, because the host may tell any of them to drop another's suspended function.
var ofPlugin = functions{suspended: map[uint32]*Workflow{}}

// pluginHost is the Host behind the ABI.
type pluginHost struct{}
