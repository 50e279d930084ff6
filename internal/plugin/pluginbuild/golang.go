package pluginbuild

import (
	"bytes"
	"context"
	"os"
	"path/filepath"

	"parley/sdk/build"
)

// warningFile is where a compiler leaves Report.Warning, in its temporary folder.
const warningFile = "plugin.wasm.warning"

func compileGo(ctx context.Context, dir, temp string) ([]byte, error) {
	code, err := build.Compile(ctx, dir)
	if warning := goWarning(code); warning != "" {
		err = os.WriteFile(filepath.Join(temp, warningFile), []byte(warning), 0o600)
	}
	return code, err
}

func goWarning(code []byte) string {
	links := func(pkg string) bool { return bytes.Contains(code, []byte(pkg+".")) } // the names of its functions are in the module
	if links("go.opentelemetry.io/otel/trace") && !links("parley/sdk/otel") {
		return `the host gets no spans and metrics of the OpenTelemetry API, since that needs the current SDK, which "parley plugin sdk" installs`
	}
	return ""
}
