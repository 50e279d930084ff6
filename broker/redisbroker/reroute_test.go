package redisbroker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestAResubmitRunsTheFailedRuleAndItsAction(t *testing.T) {
	t.Parallel()
	x, ctx := newRig(t, nil), t.Context()
	sub := broker.DefaultSubscription("news", "s")
	define := func(rule broker.Rule) {
		sub.Subscription.Rules = []broker.Rule{rule}
		_, err := x.b.Apply(ctx, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultTopic("news"), sub}}, false)
		x.ok(err)
	}
	define(broker.Rule{Name: "r", Action: "SET sys.TimeToLive = card"})
	body := strings.Repeat("compressible ", 2000)
	for _, card := range []string{"a|&", "b", "unwanted"} {
		m := broker.Outgoing{MessageID: card, Body: []byte(body), Properties: map[string]string{"card": card, "kept": "yes"}}
		_, err := x.b.Send(ctx, "news", m)
		x.ok(err)
	}
	define(broker.Rule{Name: "renamed", SQL: "card <> 'unwanted'", Action: "SET n = 7; SET sys.SessionId = card; SET sys.TimeToLive = '01:00:00'; REMOVE card"})
	_, err := x.b.Resubmit(ctx, sub.Name, 1)
	x.ok(err)
	job, err := x.b.PlanResubmit(ctx, sub.Name)
	x.ok(err)
	x.ok(x.b.ResubmitMany(ctx, &job, model.ResubmitOptions{}, func(int64, model.Receipt, error) {}))
	if job.Moved != 1 || job.Refused != 1 {
		t.Errorf("moved %d and refused %d, want 1 of each", job.Moved, job.Refused)
	}
	for _, m := range x.runs(sub.Name, 2) {
		got := fmt.Sprintln(m.Property("card"), m.Property("n"), m.Property("kept"), m.Property("RuleName"), m.ResubmitCount, m.ExpiresAt.Sub(m.EnqueuedAt))
		if want := fmt.Sprintln(nil, 7, "yes", "renamed", 1, time.Hour); got != want || m.SessionID != m.MessageID || string(m.Body) != body {
			t.Errorf("%s in session %q with %d bytes: got %s, want %s", m.MessageID, m.SessionID, len(m.Body), got, want)
		}
	}
}
