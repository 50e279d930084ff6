package hostcmd

import (
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/cmd/internal/cli/term"
	"parley/host"
)

func TestDevPrintsACancelledAttemptAsCancelled(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		asked broker.Settlement
		err   error
	}{
		"interrupted":     {asked: broker.Settlement{Verdict: broker.VerdictRelease, JobCancelled: true}},
		"commit rejected": {broker.Settlement{Effects: []broker.Effect{{Kind: broker.EffectJobResult, Value: []byte("1")}}}, broker.ErrJobCancelled},
	} {
		var out strings.Builder
		p := &devPrinter{out: &term.Console{Settings: &term.OutputOptions{}}, w: &out, now: time.Now}
		c.asked.Unit = &broker.Unit{Messages: []broker.Message{{SequenceNumber: 7}}}
		span := p.Attempt(&host.Attempt{Queue: "reports", Number: 1, Unit: c.asked.Unit})
		span.Ran(&host.Result{Settlement: c.asked})
		span.Settled(host.Settled{Consequence: broker.Released, Err: c.err})
		if !strings.HasSuffix(out.String(), "reports: message 7: cancelled\n") {
			t.Errorf("%s: got %q", name, out.String())
		}
	}
}
