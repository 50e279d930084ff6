//go:build parley_otel_too_old

package otel

import "parley/sdk/internal/attempt"

// The rest of this package would not compile with the plugin's version of the API.
func init() {
	warn := func(any) {
		attempt.Announce = nil
		println("the plugin's spans and metrics are dropped, because its OpenTelemetry API is older than v1.27: run go get go.opentelemetry.io/otel@latest")
	}
	if attempt.Announce = warn; attempt.Command != nil {
		warn(nil)
	}
}
