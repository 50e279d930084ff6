package build

import (
	"context"
	"fmt"
	"slices"
)

const (
	otelAPI      = "go.opentelemetry.io/otel"
	otelTraceAPI = otelAPI + "/trace" // otelAPI imports it too
	sdkOtel      = sdkModule + "/sdk/otel"
)

// otelImportFile is added to the main package, with the content otelImport.
const (
	otelImportFile = "parley_otel.go"
	otelImport     = "package main\n\nimport _ \"" + sdkOtel + "\"\n"
)

// oldestOtelMinor is that of the first version of the API with all the instruments that parley/sdk/otel implements.
const oldestOtelMinor = 27

// inspectOtel reports whether the plugin's copy of the SDK has parley/sdk/otel, and how to build that.
func (c *compiler) inspectOtel(ctx context.Context, main *listedPackage) (available bool, tags []string, _ error) {
	listed, err := c.list(ctx, "-find", "-json=GoFiles,Module", sdkOtel, otelTraceAPI)
	if err != nil || len(listed) < 2 {
		return false, nil, err
	}
	adapter, traceAPI := &listed[0], &listed[1]
	return len(adapter.GoFiles) > 0, otelTags(main, traceAPI), nil
}

// otelTags leave out the parts of parley/sdk/otel that the plugin's go.mod cannot build.
func otelTags(main, traceAPI *listedPackage) []string {
	var minor int
	_, err := fmt.Sscanf(traceAPI.Module.Version, "v1.%d", &minor)
	switch {
	case err != nil || minor < oldestOtelMinor:
		return []string{"parley_otel_too_old"}
	case !slices.Contains(main.Deps, otelAPI):
		return []string{"parley_otel_trace_only"}
	}
	return nil
}
