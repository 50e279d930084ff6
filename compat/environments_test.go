//go:build compat

package compat

import (
	"fmt"
	"testing"
)

// failsOnce completes only on an instance that has outlived a failure.
const failsOnce = `let attempts = 0;
export default () => {
  if (++attempts === 1) throw new Error("not yet");
  return "attempt " + attempts;
};`

// TestAnEnvironmentWithAWarmPlugin runs the release's file and module on this build, where the file changes only the default of on_dead_letter.
func TestAnEnvironmentWithAWarmPlugin(t *testing.T) {
	eachOf(t, since(eighth), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		address := freeAddress(t)
		config := fmt.Sprintf(`name: shop
host: {cache: %q, api: {listen: %q}}
queues: [{name: orders, jobs: {}, max_delivery_count: 9, retry: {initial: 10ms}}]
plugins: [{name: orders, source: %q, queue: orders, max_queue_readers: 1}]
environments:
  staging:
    queues: [{name: drafts}]
  production:
    queues: [{name: orders, max_delivery_count: 5}, {name: reports}]
    schedules: [{name: yearly, cron: "@yearly", queue: reports}]
    plugins: [{name: orders, instances: warm}]
`, release.codeCache(t), address, old.buildFolder(map[string]string{"plugin.yaml": "name: orders\n", "handler.ts": failsOnce}))
		file := old.file(config)
		old.run("apply --env production -f", file)
		now.migrate()
		now.want("apply --strict --env production -f "+file, "action", "none alter none")
		now.want("queue show reports", "on_dead_letter", "park")

		defer now.serve(config, "--env", "production")()
		remote := now.through(address, "ci --role manage")
		remote.want("apply --strict --env production -f "+file, "action", "none none none")
		remote.wantFailure("production", "apply --env staging -f", file)
		remote.want("job start orders --body {} --wait 2m", "result", "attempt 2")
		remote.want("queue show orders", "max_delivery_count", "5")
		now.run("audit")
	})
}
