package rollout

import (
	"fmt"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestADifferenceIsNamed(t *testing.T) {
	send := func(change func(*model.Effect)) *model.Settlement {
		e := model.Effect{Kind: model.EffectSendTo, Queue: "billing", Message: broker.Outgoing{
			MessageID: "1", Properties: map[string]string{"a": "1"}, Body: []byte(`{"total": 12, "lines": [{"sku": "x"}]}`), TTL: time.Second,
		}}
		if change != nil {
			change(&e)
		}
		return &model.Settlement{Effects: []model.Effect{{Kind: model.EffectPutState, Key: "n", Value: []byte("1")}, e}}
	}
	body := func(text string) func(*model.Effect) {
		return func(e *model.Effect) { e.Message.Body = []byte(text) }
	}
	for _, tc := range []struct {
		what   string
		change func(*model.Effect)
		want   string
	}{
		{"nothing", nil, "[]"},
		{"the order of members", body(`{"lines":[{"sku":"x"}],"total":12}`), "[]"},
		{"a member", body(`{"total": 13, "lines": [{"sku": "x"}]}`), "[effects[1].body.total]"},
		{"a member that is missing", body(`{"lines": [{"sku": "x"}]}`), "[effects[1].body.total]"},
		{"a member in a list", body(`{"total": 12, "lines": [{"sku": "y"}]}`), "[effects[1].body.lines[].sku]"},
		{"a longer list", body(`{"total": 12, "lines": []}`), "[effects[1].body.lines]"},
		{"a body that is no JSON", body("12"), "[effects[1].body]"},
		{"a queue", func(e *model.Effect) { e.Queue = "other" }, "[effects[1].queue]"},
		{"a property", func(e *model.Effect) { e.Message.Properties = map[string]string{"a": "2"} }, "[effects[1].properties.a]"},
		{"the subject", func(e *model.Effect) { e.Message.Subject = "s" }, "[effects[1].subject]"},
		{"the message id and the lifetime", func(e *model.Effect) { e.Message.MessageID, e.Message.TTL = "2", 0 }, "[effects[1].message_id effects[1].ttl]"},
		{"an instant", func(e *model.Effect) { e.Message.At = time.Unix(1, 0) }, "[effects[1].at]"},
		{"the kind", func(e *model.Effect) { e.Kind = model.EffectEnd }, "[effects[1].kind]"},
	} {
		if got := fmt.Sprint(Differences(send(nil), send(tc.change))); got != tc.want {
			t.Errorf("with %s changed the difference is %s, want %s", tc.what, got, tc.want)
		}
	}
	none := &model.Settlement{}
	failure := func(reason, text string) *model.Settlement {
		return &model.Settlement{Verdict: model.VerdictRollback, FailReason: reason, FailText: text}
	}
	dead := func(reason string) *model.Settlement {
		return &model.Settlement{Verdict: model.VerdictDeadLetter, Reason: reason}
	}
	for _, tc := range []struct {
		a, b *model.Settlement
		want string
	}{
		{send(nil), none, "[effects]"},
		{send(nil), failure("Trap", ""), "[outcome]"},
		{failure("Trap", "at 1"), failure("Trap", "at 2"), "[]"},
		{failure("Trap", ""), failure("HandlerError", ""), "[reason]"},
		{dead("A"), dead("B"), "[reason]"},
	} {
		if got := fmt.Sprint(Differences(tc.a, tc.b)); got != tc.want {
			t.Errorf("the difference of %+v and %+v is %s, want %s", tc.a, tc.b, got, tc.want)
		}
	}
}
