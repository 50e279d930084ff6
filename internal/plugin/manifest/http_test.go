package manifest

import (
	"slices"
	"strings"
	"testing"
)

func TestAPluginGetsOnlyOriginsThatAreBothRequestedAndGranted(t *testing.T) {
	const both = `, capabilities: ["http:https://*.a.test", "http:https://b.test"]`
	for _, c := range []struct {
		asks, says string
		gets       []string
		refusal    string
	}{
		{asks: `["http:https://api.a.test"]`, says: both, gets: []string{"http:https://api.a.test"}},
		{asks: `[http]`, says: both, gets: []string{"http:https://*.a.test", "http:https://b.test"}},
		{asks: `[]`, says: both},
		{asks: `["http:https://a.test"]`, says: both, refusal: "asks for http:https://a.test"},
		{asks: `["http:https://*.b.test"]`, says: both, refusal: "asks for http:https://*.b.test"},
		{asks: `[http]`, says: `, config: {api: "https://c.test/v1"}`, refusal: "add capabilities: [http:https://c.test]"},
	} {
		got, _, err := mustParse(t, "name: p\ncapabilities: "+c.asks).Grant(entry(t, c.says), 0)
		switch {
		case c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)):
			t.Errorf("%s: got %v, want an error with %q", c.asks, err, c.refusal)
		case c.refusal == "" && (err != nil || !slices.Equal(got.Capabilities, c.gets)):
			t.Errorf("%s: got %q, %v, want %q", c.asks, got.Capabilities, err, c.gets)
		}
	}
}
