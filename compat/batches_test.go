//go:build compat

package compat

import (
	"fmt"
	"testing"
)

// A package's own retry method, or the word in another place, must not add the import that older hosts lack.
func TestATypeScriptModuleThatNeverRetriesAMessageRunsOnTheRelease(t *testing.T) {
	eachOf(t, since(ninth), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		module := now.buildFolder(map[string]string{
			"node_modules/again/index.js": `exports.run = (operation) => operation.retry("hello");`,
			"handler.ts":                  `import { run } from "again"; const options = { retry: (text) => text }; export default () => options.retry && run(options);`,
		})
		defer old.serve(fmt.Sprintf("queues: [{name: q, jobs: {}}]\nplugins: [{name: p, queue: q, source: %q}]", module))()
		old.want("job start --body {} --wait 2m q", "result", "hello")
	})
}
