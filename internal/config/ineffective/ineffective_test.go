package ineffective

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/config"
)

func TestAGrantOfAQueueWithoutABoundIsAWarning(t *testing.T) {
	const entities = `
queues: [{name: open}, {name: bounded, max_size: 1MiB}, {name: old, forward_to: bounded}]
topics: [{name: news, subscriptions: [{name: all}]}]
`
	for grant, want := range map[string]string{"queue:open": `"open"`, "queue:o*": `"open"`, "topic:news": `/all"`, "queue:bounded": "", "queue:old": ""} {
		f, err := config.Parse("test", []byte(entities+`plugin_templates: [{name: "t-*", capabilities: ["`+grant+`"]}]`))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(Settings(t.Context(), f, &broker.Definitions{}, nil, nil), "\n"); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: the warnings are %q, want one about %s", grant, got, want)
		}
	}
}
