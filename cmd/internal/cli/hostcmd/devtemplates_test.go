package hostcmd

import (
	"strings"
	"testing"

	"parley/internal/config"
)

func TestDevTakesAFileWithOnlyATemplate(t *testing.T) {
	t.Parallel()
	f, err := config.Parse("f.yaml", []byte(`plugin_templates: [{name: "t-*", config: {api: "https://api.example.com/v1"}}]`))
	if err != nil {
		t.Fatal(err)
	}
	if command, curl := devExample(f, "http://127.0.0.1:1"); command != "plugin deploy t-demo --dir DIR" || !strings.Contains(curl, "/v1/plugins/t-demo/versions") {
		t.Errorf("got the examples %q and %q", command, curl)
	}
	err = applyMocks(f, []string{"https://api.example.com=http://127.0.0.1:2"})
	if got := f.PluginTemplates[0].Config["api"]; err != nil || got != "http://127.0.0.1:2/v1" {
		t.Errorf("with a mock, got %q, %v", got, err)
	}
}
