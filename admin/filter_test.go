package admin_test

import (
	"testing"

	"parley/api"
	"parley/internal/model/convert"
)

func TestEveryUseCaseSelectsTheSameDeadLetters(t *testing.T) {
	ctx, path := t.Context(), convert.DeadLetterPath("orders")
	a := withDeadLetters(ctx)
	defer a.Client().Close()
	for _, letter := range []struct{ body, kind, reason, description string }{
		{"Gear", "Order", "NoPrice", "part 7 has no price"},
		{"shaft", "Order", "NoPrice", "part 12 has no price"},
		{"big gear", "Refund", "Declined", "card declined"},
	} {
		r, err := a.Client().Send(ctx, "orders", api.Outgoing{Type: letter.kind, Body: []byte(letter.body)})
		check(err)
		_, err = a.DeadLetterMessage(ctx, api.DeadLetterMessageRequest{Path: "orders", SequenceNumber: r.SequenceNumber, Reason: letter.reason, Description: letter.description})
		check(err)
	}
	for _, c := range []struct {
		filter api.DeadLetterFilter
		want   int64
	}{
		{api.DeadLetterFilter{Reason: "NoPrice"}, 2},
		{api.DeadLetterFilter{Type: "Refund"}, 1},
		{api.DeadLetterFilter{Error: "part # has no price"}, 2},
		{api.DeadLetterFilter{SHA256: api.NoValue}, 3},
		{api.DeadLetterFilter{SHA256: "00"}, 0},
		{api.DeadLetterFilter{Text: "CARD"}, 1},
		{api.DeadLetterFilter{Text: "gear"}, 0},
		{api.DeadLetterFilter{Text: "gear", InBodies: true}, 2},
		{api.DeadLetterFilter{Text: "gear", InBodies: true, Reason: "NoPrice"}, 1},
	} {
		page, err := a.DeadLetters(ctx, api.DeadLettersRequest{Path: path, Filter: c.filter})
		check(err)
		purge, err := a.PlanPurge(ctx, api.PurgeRequest{Path: path, Filter: c.filter})
		check(err)
		job, err := a.PlanResubmit(ctx, path, c.filter)
		check(err)
		if int64(len(page.Messages)) != c.want || purge.Messages != c.want || job.Letters != c.want {
			t.Errorf("%+v: listed %d, would purge %d and resubmit %d; want %d", c.filter, len(page.Messages), purge.Messages, job.Letters, c.want)
		}
	}

	job, err := a.PlanResubmit(ctx, path, api.DeadLetterFilter{Text: "gear", InBodies: true})
	check(err)
	job.Stored.Choice = "v2 " + job.Stored.Choice // as releases up to 0.10 have stored it
	_, err = a.RunResubmit(ctx, &job, api.ResubmitOptions{})
	check(err)
	if left, err := a.DeadLetters(ctx, api.DeadLettersRequest{Path: path}); err != nil || len(left.Messages) != 1 || *left.Messages[0].Body != "shaft" {
		t.Errorf("after resubmitting the gears: %+v, %v", left.Messages, err)
	}
}
