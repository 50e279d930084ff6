package contenders

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// TestTheSameInC holds the plugin in C against the native handler, on the webhooks and on JSON that is hard to read by hand.
func TestTheSameInC(t *testing.T) {
	guests := &Guests{}
	t.Cleanup(func() {
		if err := guests.Close(); err != nil {
			t.Error(err)
		}
	})
	plugin, err := guests.load(t.Context(), guestTriageC)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := plugin.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	hooks, err := loadWebhooks(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, body := range hardHooks {
		hooks = append(hooks, received{event: "a\"\\\n\x1f\xffé\u2028", body: []byte(body)})
	}
	for _, hook := range hooks {
		unit := &model.Unit{ID: 1, Messages: []broker.Message{{
			Kind: broker.KindApp, Type: triageType, Body: hook.body, Properties: map[string]string{triageEvent: hook.event},
		}}}
		got := plugin.Run(t.Context(), &host.Invocation{Queue: "q", Unit: unit, Attempt: 1, Now: time.Now, Effects: agreeable{}}).Settlement
		want, err := hook.triage()
		switch {
		case errors.Is(err, errNoRepository):
			if got.Verdict != model.VerdictDeadLetter || got.Reason != "NoRepository" {
				t.Errorf("%.300s: %+v, want a dead letter", hook.body, got)
			}
		case err != nil:
			if got.Verdict != model.VerdictRollback || got.FailText == "" {
				t.Errorf("%.300s: %+v, want a rollback: %v", hook.body, got, err)
			}
		case got.Verdict != model.VerdictCommit || len(got.Effects) != 1:
			t.Errorf("%.300s: %+v, want one message", hook.body, got)
		default:
			if sent := got.Effects[0].Message; sent.Type != triageType || decoded(t, sent.Body) != decoded(t, want) {
				t.Errorf("%.300s: sent %s of type %s, want %s", hook.body, sent.Body, sent.Type, want)
			}
		}
	}
}

// hardHooks are webhooks, and what is none, as hostile or careless senders write them.
var hardHooks = []string{
	``, `{`, `[]`, `null`, `5`, `"x"`, `{}`, `{"repository":null}`, `{"repository":[]}`, `{"repository":{}}`, `{"repository":{"full_name":""}}`,
	`{"repository":{"full_name":5}}`, `{"repository":{"full_name":null}}`, `{"repository":"a/b"}`, `{"action":{"x":"\"}"},"repository":{"full_name":"a"}}`,
	`{"repository":{"full_name":"a/b"},"sender":[{"login":"x"}]}`, `{"repository":{"full_name":"a/b"},"sender":null,"action":null}`,
	`{ "other" : [ { "action" : 1 } ] , "action" : "x" , "repository" : { "id" : 1 , "full_name" : "a/b" , "z" : { } } , "sender" : { "login" : "z" } }`,
	`{"action":"a\"\\","repository":{"full_name":"\\\\"},"sender":{"login":"\u0022\\\""}}`,
	`{"\u0061ction":"x","\u0052epository":{"full\u005Fname":"a"},"\u017fender":{"login":"z"}}`,
	`{"ACTION":"x","Repository":{"FULL_name":"a"},"ſender":{"LOGIN":"z"}}`,
	`{"action":"1","action":"2","repository":{"full_name":"a"},"repository":{},"repository":{"full_name":null},"sender":{"login":"1","login":"2"}}`,
	"{\"action\":\"\xff\xc3\x28\xe0\x80\x80\xed\xa0\x80\xf4\x90\x80\x80\xf0\x9f\x98\x80\xe2\x82\",\"repository\":{\"full_name\":\"\xc3\"}}",
	`{"action":"\ud83d\ude00\ud800","repository":{"full_name":"\u0000\u2028<&>"}}`,
}

func decoded(t *testing.T, body []byte) (all triaged) {
	t.Helper()
	if err := json.Unmarshal(body, &all); err != nil {
		t.Errorf("%s: %v", body, err)
	}
	return all
}

// agreeable is a broker that takes every effect.
type agreeable struct{}

func (agreeable) NewHandle(string) (string, error)                              { return "", broker.ErrNotAvailable }
func (agreeable) CheckEffect(context.Context, *model.Unit, *model.Effect) error { return nil }
