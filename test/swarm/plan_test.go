package main

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/internal/config"
)

// undrawn are the settings that no seed sets, with the reasons.
var undrawn = map[string]string{
	"plugins.limits.reply":         "it limits only WASI commands, and the interpreter is none",
	"plugins.push.signing_secrets": "it only adds headers to a request",
	"plugins.push.url_property":    "it only chooses the address of a request",
}

// walkSettings calls visit with each key below value, and whether it is set. A subscription's keys of a queue count as those of queues.
func walkSettings(key string, value reflect.Value, visit func(key string, isSet bool)) {
	inner := value.Type()
	if inner.Kind() == reflect.Pointer || inner.Kind() == reflect.Slice {
		inner = inner.Elem()
	}
	switch {
	case inner.Kind() != reflect.Struct || !slices.ContainsFunc(reflect.VisibleFields(inner), func(f reflect.StructField) bool { return f.Tag.Get("yaml") != "" }):
		visit(key, !value.IsZero())
	case value.Kind() == reflect.Struct:
		for field, value := range value.Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("yaml"), ","); name != "" {
				walkSettings(key+"."+name, value, visit)
			} else if field.Type == reflect.TypeFor[config.Queue]() {
				walkSettings("queues", value, visit)
			}
		}
	case value.IsNil():
		walkSettings(key, reflect.Zero(inner), visit)
	case value.Kind() == reflect.Pointer:
		walkSettings(key, value.Elem(), visit)
	default:
		for i := range value.Len() {
			walkSettings(key, value.Index(i), visit)
		}
	}
}

func TestEverySettingIsDrawnOrHasAReason(t *testing.T) {
	t.Parallel()
	drawn := map[string]bool{}
	for seed := range uint64(600) {
		p := drawPlan(seed, nil)
		for _, o := range p.operator {
			if o.key != "" && o.value != nil {
				o.queue.settings[o.key] = o.value
			}
		}
		text := p.config(exampleSite)
		file, err := config.Parse("parley.yaml", text)
		if err == nil {
			_, err = file.Definitions(func(string) bool { return false })
		}
		if err != nil {
			t.Fatalf("seed %d: %v\n%s", seed, err, text)
		}
		for key, section := range map[string]any{"queues": file.Queues, "topics": file.Topics, "plugins": file.Plugins} {
			walkSettings(key, reflect.ValueOf(section), func(key string, isSet bool) { drawn[key] = drawn[key] || isSet })
		}
	}
	for key, isDrawn := range drawn {
		if !isDrawn && undrawn[key] == "" {
			t.Errorf("no seed draws %s: add it to settings, or to undrawn with a reason", key)
		}
	}
	for key := range undrawn {
		if isDrawn, exists := drawn[key]; isDrawn || !exists {
			t.Errorf("%s is drawn, or is no setting: remove it from undrawn", key)
		}
	}
}

func TestASeedFixesThePlan(t *testing.T) {
	t.Parallel()
	printed := func(seed uint64) string {
		var text bytes.Buffer
		drawPlan(seed, nil).print(&text)
		return text.String()
	}
	for seed := range uint64(30) {
		if first := printed(seed); first != printed(seed) {
			t.Errorf("seed %d has two plans; one is\n%s", seed, first)
		}
	}
}

func TestNarrowing(t *testing.T) {
	t.Parallel()
	forced, err := parseNarrowing("outbox,rewind,max_size", "workflows")
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(100) {
		has := drawFeatures(seed, forced)
		if !has["outbox"] || !has["database"] || !has["faults"] || !has["max_size"] || has["replica"] || has["workflows"] || has["child"] {
			t.Fatalf("seed %d has %v", seed, has)
		}
	}
	for _, flags := range [][2]string{{"outbox", "database"}, {"redis8,valkey", ""}, {"misspelt", ""}} {
		if _, err := parseNarrowing(flags[0], flags[1]); err == nil {
			t.Errorf("-with %q -without %q is accepted", flags[0], flags[1])
		}
	}
}
