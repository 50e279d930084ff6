//go:build parley_command

package sdk

import "parley/sdk/internal/attempt"

// Package build adds the SDK to a WASI command that uses net/http or OpenTelemetry. The whole run of a command is one attempt.
func init() {
	kept.reset()
	attempt.Command = newUnit()
}
