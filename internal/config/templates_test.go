package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestTemplateMistakesNameTheLineAndTheRemedy(t *testing.T) {
	const start = "plugin_templates:\n  - name: t-*\n    "
	const keyed = start + "secret_key: env:K\n    "
	for text, want := range map[string]string{
		"plugin_templates: [{}]":                          "f.yaml:1: plugin template: name is missing",
		"plugin_templates: [{name: t}]":                   "followed by *",
		"plugin_templates: [{name: '*'}]":                 "followed by *",
		"plugin_templates: [{name: 't-*-x'}]":             "followed by *",
		start + "\n  - name: t-a*":                        "f.yaml:4: plugin template \"t-a*\" overlaps",
		start + "\n  - name: t*":                          "overlaps",
		start + "source: p.wasm":                          "f.yaml:3: a template has no source",
		start + "push: {url: 'https://a.test'}":           "cannot have push",
		start + "queue: q":                                "must be a mapping",
		start + "queue: {name: q}":                        "has no name",
		start + "queue: {status: disabled}":               "parley queue disable",
		start + "queue: {forward_to: q}":                  "forward",
		start + "queue: {archive_database: d}":            "a later plugin",
		start + "queue: {jobs: {history: {database: d}}}": "a later plugin",
		start + "queue: {max_size: 0}":                    "at least 1",
		start + "queue: {lock_duration: 1ms}":             "f.yaml:3: lock_duration must be",
		start + "top: 2\n    queue: {jobs: {}}":           "f.yaml:3: top must be 1",
		start + "limits: {memory: 1}":                     "f.yaml:3: memory must be",
		start + "max_plugins: 0":                          "f.yaml:3: max_plugins must be",
		start + "secret_key: abc":                         "env:VARIABLE",
		start + "previous_secret_key: env:K":              "needs secret_key",
		start + "capabilities: [stat]":                    "f.yaml:3: unknown capability",
		start + "capabilities: ['queue:*']":               "f.yaml:3: queue:* would let a plugin reach",
		start + "capabilities: ['topic:t*']":              "would let a plugin reach",
		start + "capabilities: ['signal:t-a']":            "would let a plugin reach",
		start + "capabilities: [queue_peek]":              "cannot grant queue_peek",
		start + "capabilities: [queue_enable]":            "cannot grant",
		start + "capabilities: [conversation_end]":        "cannot grant",
		start + "capabilities: ['database:d']":            "is not defined",

		start + "plans: {'a b': {}}":                                                           "the name of a plan",
		start + "plans: {pro: {capabilities: []}}":                                             `unknown key "capabilities"`,
		start + "plans:\n      pro: {limits: {memory: 1}}":                                     "f.yaml:4: memory must be",
		start + "plans:\n      pro: {queue: {lock_duration: 1ms}}":                             "f.yaml:4: lock_duration must be",
		start + "plans: {pro: {queue: {jobs: {}}}}":                                            "cannot turn jobs",
		start + "plans: {pro: {queue: {forward_to: q}}}":                                       "forward",
		start + "plans: {pro: {queue: {archive_database: d}}}":                                 "a later plugin",
		start + "module_bytes: 1MiB\n    plans: {pro: {module_bytes: }}":                       "a plan cannot remove",
		start + "webhooks: [{name: h, provider: hmac, secret: S}]":                             "needs secret_key",
		keyed + "webhooks: [{name: h, provider: hmac}]":                                        "write a name such as",
		keyed + "webhooks: [{name: h, provider: hmac, secret: 'env:S'}]":                       "write a name such as",
		keyed + "webhooks: [{name: h, provider: hmac, secret: S, queue: q}]":                   "has no queue",
		keyed + "webhooks: [{name: h, provider: hub, secret: S}]":                              "f.yaml:4: provider must be",
		keyed + "webhooks: [{name: h, provider: hmac, secret: S, signal: {name: s, job: id}}]": "needs a queue with the setting jobs",
		keyed + "webhooks: [{name: h, provider: hmac, secret: S}]\n    secrets: {S: 'env:S'}":  "none that the template shares",

		start + "capabilities: ['queue:u-a']\n  - name: u-*":                                     `the template "u-*"`,
		start + "capabilities: ['database:d']\ndatabases: [{name: d, url: 'env:D', outbox: on}]": "outbox_queues",
		start + "\nplugins: [{name: t-a, queue: q}]":                                             "would take over",
		start + "\nplugins: [{name: p, queue: t-a/$DeadLetterQueue}]":                            "would take over",
	} {
		if _, err := Parse("f.yaml", []byte(text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s\ngot %v, want %q", text, err, want)
		}
	}
}

func TestATemplateIsBoundedWithNoSetting(t *testing.T) {
	f, err := Parse("f.yaml", []byte(`plugin_templates: [{name: "t-*", queue: {jobs: {}}}]`))
	if err != nil {
		t.Fatal(err)
	}
	defs, _ := f.Definitions(nil)
	got, q := defs.PluginTemplates[0], defs.PluginTemplates[0].Queue
	if got.MaxPlugins != 1000 || got.ModuleBytes != 32<<20 || q.MaxSize != 8<<20 || q.MaxStateSize != 1<<20 || q.Jobs.MaxFinishedBytes != 8<<20 || !q.WaitOnFullTarget {
		t.Errorf("got %+v", got)
	}
	if l := f.ForPlugin(0, "t-a").Plugins[0].Limits; fmt.Sprint(*l.Time, *l.Memory) != "30s 128MiB" {
		t.Errorf("got the limits %v and %v", *l.Time, *l.Memory)
	}
	if grants := fmt.Sprint(f.ForPlugin(0, "t-a").Plugins[0].Capabilities); grants != "[state clock random queue:t-a signal:t-a]" {
		t.Errorf("got %s", grants)
	}
}

func TestAnIndirectWayToAnotherPluginMustBeAllowed(t *testing.T) {
	const entities = `
databases: [{name: d, url: "env:D"}]
queues: [{name: plain}, {name: loop, forward_dead_letters_to: plain}, {name: far, forward_to: near}, {name: near, forward_to: t-b}, {name: dead, forward_dead_letters_to: t-b}]
topics: [{name: news, subscriptions: [{name: s, forward_to: far}]}]
services: [{name: own, queue: t-b}, {name: desk, queue: plain}]
`
	for grant, want := range map[string]string{
		"queue:far": "near leads to the queue t-b", "queue:d*": "dead leads to", "topic:news": "near leads to", "service:*": "any service", "service:o*": "service own leads to",
		"queue:plain": "", "queue:loop": "", "service:desk": "", "database:d": "",
	} {
		const file = `%splugin_templates: [{name: "t-*", capabilities: [%q], may_reach_plugins: %s}]`
		_, err := Parse("f.yaml", fmt.Appendf(nil, file, entities, grant, "off"))
		wantRejection(t, grant, err, want)
		_, err = Parse("f.yaml", fmt.Appendf(nil, file, entities, grant, "on"))
		wantRejection(t, grant, err, "")
	}
}

func TestARemoteDocumentKeepsOnlyTheDefinitionOfATemplate(t *testing.T) {
	f, err := Environment("").ParseEntities("request", []byte(`plugin_templates: [{name: "t-*", max_plugins: 3, secret_key: "file:/etc/key"}]`))
	if err != nil || f.PluginTemplates[0].SecretKey != nil || *f.PluginTemplates[0].MaxPlugins != 3 || len(f.Warnings()) != 1 {
		t.Errorf("got %+v, %v", f, err)
	}
}

func TestAPlanIsMergedKeyByKey(t *testing.T) {
	const text = `plugin_templates: [{name: "t-*", limits: {time: 5s, memory: 16MiB}, queue: {max_size: 1MiB, jobs: {retention: 2h}}, secret_key: "env:K",
  plans: {free: , pro: {limits: {time: 9s}, queue: {jobs: {max_finished_bytes: 2MiB}}}}, webhooks: [{name: h, provider: hmac, secret: S}]}]`
	f, err := Parse("f.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	defs, _ := f.Definitions(nil)
	for plan, want := range map[string]string{"": "5s 16MiB 1 2h0m0s 8", "free": "5s 16MiB 1 2h0m0s 8", "pro": "9s 16MiB 1 2h0m0s 2"} {
		planned, _ := defs.PluginTemplates[0].OnPlan(plan)
		limits, q := f.ForPlan(0, "t-a", plan).Plugins[0].Limits, planned.Queue
		if got := fmt.Sprint(*limits.Time, *limits.Memory, q.MaxSize>>20, q.Jobs.Retention, q.Jobs.MaxFinishedBytes>>20); got != want {
			t.Errorf("the plan %q has %s, want %s", plan, got, want)
		}
	}
	remote, err := Environment("").ParseEntities("request", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	applied, _ := remote.Definitions(nil)
	if own := remote.PluginTemplates[0]; own.Plans["pro"].Limits != (Limits{}) || own.Webhooks != nil || applied.Origin.Digest != defs.Origin.Digest ||
		applied.Origin.DeliverySizes["t-*"] == 0 || !reflect.DeepEqual(applied.PluginTemplates, defs.PluginTemplates) {
		t.Errorf("a remote document has %+v", applied)
	}
}
