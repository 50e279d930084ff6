package cli

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"parley"
	"parley/internal/testkit/redistest"
	"parley/sdk/flow"
)

func TestSignalForceAndTimelineCommands(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	c, err := parley.Open(t.Context(), parley.Options{URL: s.redis, Namespace: s.ns})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	host := parley.NewServer(c, parley.ServerOptions{Config: "queues: [{name: reports, jobs: {}, max_delivery_count: 1}]", Logger: slog.New(slog.DiscardHandler)})
	type input struct {
		Steps, Rows  int
		IsRow, IsBad bool
	}
	host.Handle("reports", parley.Workflow(func(w *flow.Workflow, in input) (any, error) {
		w.Undo("refund", func(*flow.Context) error { return nil })
		if _, err := flow.Step(w, "charge", func(*flow.Context) (string, error) { return "p-1", nil }); err != nil {
			return nil, err
		}
		if in.IsBad {
			return nil, errors.New("bad row")
		} else if in.IsRow {
			return nil, nil
		}
		for n := 1; n <= in.Rows; n++ {
			if _, err := flow.Child[any](w, "row", "reports", input{IsRow: true, IsBad: n == in.Rows}).Wait(); err != nil {
				return nil, err
			}
		}
		for n := 1; n <= in.Steps; n++ {
			_, _ = flow.Step(w, "book", func(*flow.Context) (string, error) {
				if n == in.Steps {
					return "", errors.New("the ledger is closed")
				}
				return strings.Repeat("x", 500), nil
			})
		}
		return flow.Signal[any](w, "approved", flow.Forever)
	}))
	if err := host.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = host.Shutdown(context.Background()) }()
	show := func(id string) string { return s.text("job", "show", "reports", id) }
	for _, id := range []string{"signalled", "cancelled", "forced"} {
		s.must("job", "start", "reports", "--id", id, "--body", "{}")
		redistest.Eventually(t, id+" to wait", func() bool { return s.must("job", "show", "reports", id).object(t)["status"] == "waiting" })
	}
	shows(t, show("signalled"), `waits for +signal "approved"`, `\n\nKIND `, `step +charge +completed .*"p-1"`, `signal +approved +waiting`)

	s.refused(6, strings.Fields(`job start reports --id parked --body {"steps":60} --wait 1m`), "the ledger is closed")
	shows(t, show("parked"), `parked at +step "book"; job retry`, `DETAIL\n… .* 11 of 61 entries`, `completed .* "x{1,80}…\n`, `book +failed .*closed`)
	shows(t, show("parked"), `error +(step "book": )?the ledger is closed\nreason +MaxDeliveryCountExceeded`)

	s.refused(6, strings.Fields(`job start reports --id tree --body {"rows":8} --wait 1m`), "bad row")
	shows(t, show("tree"), `children +1 failed, 7 completed\n`, `children +row .* 1 failed, 7 completed\nchild +row +failed .*bad row\n`)
	var plan strings.Builder
	run(t.Context(), []string{"job", "rerun", "reports", "tree", "--dry-run", "--redis", s.redis, "--namespace", s.ns, "-o", "table"}, &plan, &plan, strings.NewReader(""))
	shows(t, plan.String(), `in children +step "charge" of child "row#8", step "charge" of child "row#1"`, `warning: .* not undone.* step "charge" of 7 children`)

	signal := func(more ...string) []string {
		return append([]string{"job", "signal", "reports", "signalled"}, more...)
	}
	s.refused(2, signal("approved", "--body", "{by"), "JSON")
	s.refused(2, signal("approved", "--body", "1", "--body-file", "-"), "give one")
	s.refused(4, strings.Fields("job signal reports none approved"), "JobNotFound")
	for range 2 {
		s.must(signal("aproved", "--key", "k")...)
	}
	if text := show("signalled"); strings.Count(text, "unread") != 1 {
		t.Errorf("a signal that was sent twice with one key shows as\n%s", text)
	}
	s.must(signal("approved", "--body-file", writeFile(t, "signal", `{"by":"finance"}`))...)
	shows(t, s.text("job", "wait", "reports", "signalled"), `result +\{"by":"finance"\}`)
	s.refused(3, signal("approved"), "completed")

	s.must("job", "cancel", "reports", "cancelled")
	s.must("job", "cancel", "reports", "parked")
	s.must("job", "cancel", "reports", "forced", "--force")
	for id, undone := range map[string]bool{"cancelled": true, "parked": true, "forced": false} {
		s.refused(7, []string{"job", "wait", "reports", id}, "JobCancelled")
		if text := strings.Join(strings.Fields(show(id)), " "); strings.Contains(text, "undo refund completed") != undone {
			t.Errorf("job %s: %s", id, text)
		}
	}
	s.refused(2, strings.Fields("job upgrade reports"), "native handler")
}
