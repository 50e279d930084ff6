package releases

import (
	"fmt"
	"path/filepath"
	"testing"

	"parley/internal/testkit/tier"
)

func TestABuildWithoutAHandlerKeepsThePreviousModule(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newWorkstation(t)
	for _, c := range []struct{ file, source, want string }{
		{"main.go", "package main\nimport \"parley/sdk\"\nfunc main() { sdk.Handle(nil) }", "^2 .*call it from init"},
		{"main.go", "package main\nfunc main() {}", "^2 .*exports no function parley_handle"},
		{"handler.js", "export function handle() {}", "^2 .*exports no handler"},
		{"handler.js", "export default function handle() { return /[b-a]/; }", "^2 .*the engine cannot compile the bundle"},
		{"handler.js", "module.exports = () => {}; if (!process.env.API_KEY) throw new Error('a build has no secrets');", "^0 "},
	} {
		out := s.write("out.wasm", []byte("previous"))
		got := s.start("plugin", "build", filepath.Dir(s.write(c.file, []byte(c.source))), "--out", out)()
		s.wantText(fmt.Sprint(got.code, " ", got.stderr), "(?s)"+c.want)
		if isKept := string(s.read(out)) == "previous"; isKept != (got.code != 0) {
			t.Errorf("%s: exit code %d, and the previous module is kept: %v", c.source, got.code, isKept)
		}
	}
}
