package cli

import (
	"context"
	"log/slog"
	"math"
	"testing"

	"parley"
	"parley/sdk/flow"
)

func TestAResultForAStepWithRolledBackEffectsNeedsAConfirmation(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	c, err := parley.Open(t.Context(), parley.Options{URL: s.redis, Namespace: s.ns})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	host := parley.NewServer(c, parley.ServerOptions{Config: jobQueues, Logger: slog.New(slog.DiscardHandler)})
	host.Handle("reports", parley.Workflow(func(w *flow.Workflow, _ any) (float64, error) {
		return flow.Step(w, "charge", func(step *flow.Context) (float64, error) {
			switch m := parley.MessageOf(step); w.ID() {
			case "sends":
				return math.NaN(), m.Send("plain", parley.Outgoing{})
			case "sql":
				m.Tx()
			}
			return math.NaN(), nil
		})
	}))
	if err := host.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = host.Shutdown(context.Background()) }()
	ids := []string{"quiet", "sql", "sends"}
	for _, id := range ids {
		s.refused(6, words("job start reports --body 0 --wait 1m --id "+id), "InvalidResult")
	}
	s.must(words("job retry reports quiet --result 1")...)
	s.refused(2, words("job retry reports sql --result 1"), "--yes", "rolled back: SQL statements")
	s.run(words("job retry reports sql --result 1 --yes")...)

	supply := words("job retry reports sends --result 1")
	if got := s.asked(func() {}, "no", supply...); !contains(got.err, `rolled back: sends to "plain"`, "not confirmed") {
		t.Errorf("a refusal gave %+v", got)
	}
	parkAgain := func() {
		s.must(words("job retry reports sends")...)
		s.refused(6, words("job wait reports sends"))
	}
	if got := s.asked(parkAgain, "yes", supply...); !contains(got.err, "retried meanwhile") {
		t.Errorf("an outdated answer gave %+v", got)
	}
	s.asked(func() {}, "yes", supply...)
	for _, id := range ids {
		if job := s.must("job", "wait", "reports", id).object(t); job["result"] != 1.0 {
			t.Errorf("job %s is %v", id, job)
		}
	}
}
