//go:build clients

package clients

import (
	"fmt"
	"os"
	"path/filepath"
)

// childOutcomes has the client's worker run the children of a workflow.
func childOutcomes(s *session) {
	source := filepath.Join(s.t.TempDir(), "handler.ts")
	must(s.t, os.WriteFile(source, []byte(`import { workflow } from "parley";
export default workflow((w, input) => w.child("work", w.id.split(" ")[0], input).catch((e) => [e.cause.name, e.code, e.left, e.cause.cause.message]));`), 0o600))
	children := s.queue
	s.ownHost(fmt.Sprintf("queues: [{name: %s, jobs: {}, max_delivery_count: 1}, {name: %[1]s-parent, jobs: {}}]\n"+
		"plugins: [{name: p, queue: %[1]s-parent, source: %q}]", children, filepath.Dir(source)))
	s.work(1)
	s.queue = children + "-parent"
	defer func() { s.queue = children }()
	s.do("start_job", withProperties(children+" text", "12345", nil))
	s.do("start_job", withProperties(children+" error", 1, object{"do": "decline"}))
	s.equal("a string", s.do("result", object{"name": children + " text"}), "12345")
	s.equal("an error", s.do("result", object{"name": children + " error"}), []any{"CardError", "declined", 2, "below zero"})
}
