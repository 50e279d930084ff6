package hostcmd

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/internal/config"
)

// effectiveKeys work in dev as in serve. Definitions reach the broker whole, and limits and pushes their runner, so the keys below
// them need no entry.
var effectiveKeys = strings.Fields(`
	namespace name revision storage_format message_types contracts queues services priorities topics event_notifications schedules webhooks databases plugin_templates
	host.drain host.lease host.cache host.trust_cache host.memory_budget host.log_storage host.require_signature host.trusted_keys
	host.cache_size host.compile_memory host.compile_time
	host.outbound.ca host.outbound.proxy host.outbound.allow_networks host.outbound.deny_networks host.outbound.proxy_filters_addresses
	host.api.max_body host.api.max_requests host.api.max_streams host.api.idempotency_window
	host.console.path host.console.trace_url host.console.allowed_hosts
	plugins.name plugins.source plugins.queue plugins.max_queue_readers plugins.top plugins.batch_wait plugins.instances plugins.max_invocations
	plugins.limits plugins.config plugins.capabilities plugins.secrets plugins.push plugins.on_unavailable plugins.max_postponement
	plugins.max_unanswered plugins.unavailable_statuses plugins.args plugins.env plugins.service_name plugins.trace_paths`)

func TestEachConfigKeyHasAnEffectInDevOrAWarning(t *testing.T) {
	t.Parallel()
	f := &config.File{Plugins: make([]config.Plugin, 1)}
	var visit func(key string, value reflect.Value)
	visit = func(key string, value reflect.Value) {
		switch {
		case slices.Contains(effectiveKeys, key):
			return
		case key == "plugins":
			value = value.Index(0)
		}
		switch value.Kind() {
		case reflect.Struct:
			for i := range value.NumField() {
				if name := value.Type().Field(i).Tag.Get("yaml"); name != "" {
					visit(strings.TrimPrefix(key+"."+name, "."), value.Field(i))
				}
			}
			return
		case reflect.String:
			value.SetString("x")
		case reflect.Bool:
			value.SetBool(true)
		case reflect.Pointer:
			value.Set(reflect.New(value.Type().Elem()))
		}
		warnings := dropUnusedKeys(f)
		isNamed := len(warnings) == 1 && strings.HasPrefix(key+".", strings.Fields(warnings[0])[0]+".")
		if key == "host.api.listen" || key == "host.telemetry.spans" {
			isNamed = len(warnings) == 0
		}
		if !isNamed || !value.IsZero() {
			t.Errorf("%s gets the warnings %q: add it to dropUnusedKeys, or try it in dev and add it to effectiveKeys", key, warnings)
		}
	}
	visit("", reflect.ValueOf(f).Elem())
}
