package grafanatest

import (
	"os"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog/plugins"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

// readStrictly rejects unknown fields and missing ones, also in the options of panels and in queries.
func readStrictly(text string) error {
	//lint:ignore SA1019 the dashboards have the schema that every supported Grafana imports
	var d dashboard.Dashboard
	for _, err := range []error{d.UnmarshalJSONStrict([]byte(text)), d.Validate()} {
		if err != nil && err.Error() != "" { // the SDK returns an empty list of errors as an error
			return err
		}
	}
	return nil
}

func TestTheDashboardsHaveGrafanasSchema(t *testing.T) {
	plugins.RegisterDefaultPlugins()
	for _, name := range []string{"operations.json", "plugin.json"} {
		text, err := os.ReadFile("../dashboards/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if err := readStrictly(string(text)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for right, wrong := range map[string]string{`"frameIndex": 0, `: "", `"fillOpacity"`: `"fillOpacty"`, `"legendFormat"`: `"legendFromat"`} {
			if readStrictly(strings.Replace(string(text), right, wrong, 1)) == nil {
				t.Errorf("%s passes with %q in place of %q", name, wrong, right)
			}
		}
	}
}
