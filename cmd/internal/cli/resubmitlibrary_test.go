package cli

import (
	"context"
	"fmt"
	"testing"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

// twentyDeadLetters gives hooks 20 dead letters, of which every other one has the property odd.
func twentyDeadLetters(t *testing.T) (cli, *client.Client) {
	s := newCLI(t)
	s.apply(plainQueues)
	c, err := client.Open(t.Context(), client.Options{URL: s.redis, Namespace: s.ns})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	for i := range 20 {
		if _, err := c.Send(t.Context(), "hooks", api.Outgoing{Properties: map[string]string{"odd": fmt.Sprint(i%2 == 1)}}); err != nil {
			t.Fatal(err)
		}
	}
	s.must(words("receive hooks --max 20 --settle dead-letter")...)
	return s, c
}

func TestAResubmitStartedFromGoKeepsItsFilterOnTheCLI(t *testing.T) {
	t.Parallel()
	s, c := twentyDeadLetters(t)
	a := admin.New(c)
	job, err := a.PlanResubmit(t.Context(), "hooks", api.DeadLetterFilter{Condition: api.Condition{Where: "odd = @odd", Params: []string{"odd=true"}}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	if _, err := a.RunResubmit(ctx, &job, api.ResubmitOptions{Rate: 1, Each: func(api.Resubmitted) { interrupt() }}); err == nil || job.Moved == 0 || job.Moved == 10 {
		t.Fatalf("the job was not interrupted partway: %+v, %v", job, err)
	}
	if done := s.must(words("deadletter resubmit hooks --resume")...).object(t); done["resubmitted"] != 10.0 {
		t.Errorf("got %v", done)
	}
	for _, m := range s.must("peek", "hooks").lines(t) {
		if m["properties"].(map[string]any)["odd"] != "true" {
			t.Errorf("resubmitted %v", m)
		}
	}
	s.wantCount("hooks", "dead_letter", 10)
}

func TestAResubmitFilteredByAGoFunctionIsNotResumedForAll(t *testing.T) {
	t.Parallel()
	s, c := twentyDeadLetters(t)
	job, err := inclient.Store(c).PlanResubmit(t.Context(), "hooks")
	if err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	odd := model.ResubmitOptions{Rate: 1, Wanted: func(m *broker.Message) bool { return m.Properties["odd"] == "true" }}
	if err := inclient.Store(c).ResubmitMany(ctx, &job, odd, func(int64, model.Receipt, error) { interrupt() }); err == nil {
		t.Fatal("the job was not interrupted")
	}
	s.refused(3, words("deadletter resubmit hooks --resume"), "start a new one")
	s.wantCount("hooks", "dead_letter", 20-int(job.Moved))
}

// Release 0.2 stored a job's filter with Go's field names.
func TestAResubmitFilterOfTheLastReleaseIsRead(t *testing.T) {
	t.Parallel()
	s, c := twentyDeadLetters(t)
	job, err := inclient.Store(c).PlanResubmit(t.Context(), "hooks")
	if err != nil {
		t.Fatal(err)
	}
	job.Choice = `{"Where":"odd = 'true'","Group":"","Since":"0001-01-01T00:00:00Z","Until":"0001-01-01T00:00:00Z"}`
	if _, err := admin.New(c).RunResubmit(t.Context(), &api.ResubmitJob{Stored: job}, api.ResubmitOptions{}); err != nil {
		t.Fatal(err)
	}
	s.wantCount("hooks", "dead_letter", 10)
}
