package test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/server"
	"parley/internal/testkit/redistest"
)

// spanRunner reports a span around a statement, with the message's body as the customer. It fails or is slow if the message's id says so.
type spanRunner struct{}

func (spanRunner) Digest() string              { return "spans" }
func (spanRunner) Close(context.Context) error { return nil }

func (spanRunner) Run(_ context.Context, inv *host.Invocation) host.Result {
	m, end := &inv.Unit.Messages[0], time.Now()
	res := host.Result{Settlement: model.Settlement{Verdict: model.VerdictCommit}, Elapsed: time.Millisecond}
	switch m.MessageID {
	case "slow":
		res.Elapsed = time.Second
	case "fails":
		res.Settlement = model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Declined"}
	}
	res.Spans = []host.GuestSpan{{Name: "book", Start: end.Add(-res.Elapsed), End: end, Attributes: []attribute.KeyValue{attribute.String("customer", string(m.Body))}}}
	res.Statements = []model.SQLCall{{Text: "SELECT 1", Start: end.Add(-res.Elapsed), End: end, Span: 1}}
	return res
}

func TestAttemptsAreListedAndTracedWithoutACollector(t *testing.T) {
	t.Parallel()
	for _, keepsAll := range []bool{false, true} {
		ctx := t.Context()
		c := must(parley.Open(ctx, parley.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t) + fmt.Sprint(keepsAll)}))
		defer c.Close()
		file := must(config.Parse("parley.yaml", []byte("queues: [{name: in}, {name: manual, max_delivery_count: 1}]")))
		s := must(server.Open(ctx, server.Options{
			Client: c, Config: file, KeepAllAttempts: keepsAll, Logger: slog.New(slog.DiscardHandler),
			Runners: []host.PluginConfig{{Name: "p", Queue: "in", Runner: spanRunner{}}},
		}))
		running, stop := context.WithCancel(ctx)
		ended := make(chan error)
		go func() { ended <- s.Run(running) }()
		defer func() { stop(); <-ended; s.Close() }()
		for _, m := range [][3]string{{"quick", "Book", "ada"}, {"slow", "Book", "bob"}, {"fails", "Refund", "ada"}} {
			must(inclient.Store(c).Send(ctx, "in", broker.Outgoing{MessageID: m[0], Type: m[1], Body: []byte(m[2])}))
		}
		crash := broker.Step{Kind: model.StepAttempt, At: time.Now().Add(-time.Hour), Queue: "manual", MessageID: "crashed", Reason: model.ReasonHostCrash}
		if err := inclient.Store(c).KeepSteps(ctx, []broker.Step{crash}); err != nil {
			t.Fatal(err)
		}
		a := admin.New(c)
		list := func(ctx context.Context, req api.AttemptsRequest) string {
			ids := map[string]int{}
			for _, attempt := range must(a.RecentAttempts(ctx, req)).Attempts {
				ids[attempt.MessageID]++
			}
			return fmt.Sprint(ids)
		}
		all, ofAda := "map[crashed:1 fails:1 slow:1]", "map[fails:1]"
		if keepsAll {
			all, ofAda = "map[crashed:1 fails:1 quick:1 slow:1]", "map[fails:1 quick:1]"
		}
		redistest.Eventually(t, all, func() bool {
			return list(ctx, api.AttemptsRequest{}) == all && list(ctx, api.AttemptsRequest{Attribute: "customer=ada"}) == ofAda
		})
		for req, want := range map[api.AttemptsRequest]string{
			{Only: api.AttemptsFailed}:      "map[crashed:1 fails:1]",
			{Only: api.AttemptsSlow}:        "map[slow:1]",
			{Queue: "manual"}:               "map[crashed:1]",
			{MessageType: "Refund"}:         "map[fails:1]",
			{Attribute: "customer = 'bob'"}: "map[slow:1]",
			{Attribute: "order"}:            "map[]",
		} {
			if got := list(ctx, req); got != want {
				t.Errorf("%+v: got %s, want %s", req, got, want)
			}
		}
		scoped := admin.WithPrincipal(ctx, api.Principal{Role: api.RoleRead, Scopes: []string{"manual"}})
		if got := list(scoped, api.AttemptsRequest{}); got != "map[crashed:1]" {
			t.Errorf("a scoped token sees %s", got)
		}
		if _, err := a.Trace(scoped, api.TraceRequest{ID: "slow"}, nil); !errors.Is(err, broker.ErrUnknownMessage) {
			t.Errorf("a scoped token's trace: %v", err)
		}
		for id, kind := range map[string]string{"slow": "Book", "fails": "Refund"} {
			var rows []string
			for _, row := range must(a.Trace(ctx, api.TraceRequest{ID: id}, nil)) {
				rows = append(rows, fmt.Sprint(row.Depth, " ", row.Summary))
			}
			if got, want := fmt.Sprint(rows), fmt.Sprintf("[0 message %s (%s) on in 1 %[2]s, attempt 1 2 book 3 SELECT 1]", id, kind); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
}
