// Command go is the plugin that runs package flows.
package main

import (
	"parley/internal/testkit/clients/testdata/workflows/flows"
	"parley/sdk"
	"parley/sdk/flow"
)

func init() {
	f := flows.Flows{
		Send: func(s *flow.Context, queue string, body []byte) error {
			return s.Unit().Send(queue, sdk.Outgoing{Body: body})
		},
		Transaction: func(s *flow.Context) flows.Transaction { return s.Unit() },
		Attempt:     func(s *flow.Context) int { return s.Unit().Message(0).Attempt() },
	}
	sdk.Handle(sdk.ByType{
		"echo":      flow.Handler(f.Echo),
		"hex":       flow.Handler(f.Hex),
		"count":     flow.Handler(f.Count),
		"retry":     flow.Handler(f.Retry),
		"order":     flow.Handler(f.Order),
		"timers":    flow.Handler(f.Timers),
		"review":    flow.Handler(f.Review),
		"steer":     flow.Handler(f.Steer),
		"parent":    flow.Handler(f.Parent),
		"countdown": flow.Handler(f.Countdown),
		"digest":    flow.Handler(f.Digest),
		"replay":    flow.Handler(f.Replay),
		"nested":    flow.Handler(f.Nested),
		"haggle":    flow.Handler(f.Haggle),
		"unread":    flow.Handler(f.Unread),
		"nan":       flow.Handler(f.Nan),
	}.Handle)
}

func main() {}
