//go:build sdks

package sdks

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
)

// TestJobs: every language reports progress and sets a result, and on another queue its error names the setting.
func TestJobs(t *testing.T) {
	each(t, func(t *testing.T, l *language, wasm []byte) {
		if l.command {
			return
		}
		p := load(t, wasm, guest.Options{})
		m := plain("job", "")
		if s := run(t, p, m).Settlement; s.Verdict != model.VerdictRollback || !strings.Contains(s.FailText, "jobs: {}") {
			t.Errorf("on a plain queue: %+v", s)
		}
		m.JobUID = "uid"
		var progress, output string
		inv := &host.Invocation{Queue: "orders", Unit: &model.Unit{Messages: []broker.Message{m}}, Progress: func(b []byte) { progress = string(b) }}
		inv.Output = func(chunk []byte) { output += string(chunk) }
		want(t, p.Run(t.Context(), inv), model.Effect{Kind: model.EffectJobResult, Queue: "orders", Value: []byte(`{"pages":3}`)})
		if progress != "50" || output != "page 📄" {
			t.Errorf("the progress is %q, and the output %q", progress, output)
		}
	})
}
