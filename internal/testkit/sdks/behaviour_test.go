//go:build sdks

package sdks

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
)

const newHandle = "00000001-0000-4000-8000-000000000001"

// instant is now in every attempt.
var instant = time.Date(2026, 3, 8, 7, 0, 0, 0, time.UTC)

// shop is a broker that knows all queues but nowhere.
type shop struct{}

func (shop) NewHandle(string) (string, error) { return newHandle, nil }

func (shop) CheckEffect(_ context.Context, _ *model.Unit, e *model.Effect) error {
	if e.Queue == "nowhere" {
		return broker.ErrUnknownEntity.With("there is no queue nowhere")
	}
	if e.Kind == model.EffectSend && string(e.Message.Body) == "too late" {
		return broker.ErrConversationEnded
	}
	return nil
}

// buildCommand compiles a program that knows nothing of Parley.
func buildCommand(dir string) ([]byte, error) {
	out := filepath.Join(built, "command.wasm")
	cmd := exec.Command("go", "build", "-o", out, "./"+dir)
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=-trimpath -buildvcs=false")
	if said, err := cmd.CombinedOutput(); err != nil {
		return nil, broker.ErrInvalid.With("%s: %v", said, err)
	}
	return os.ReadFile(out)
}

// said is a message of a conversation with a type, which tells the handler what to do.
func said(typ string, body []byte) broker.Message {
	return broker.Message{
		SequenceNumber: 4711, MessageID: "id-1", SessionID: "s-1", Kind: broker.KindApp, Type: typ, Conversation: "c-1", Group: "g-1", MessageSeq: 3,
		Priority: 5, Properties: map[string]string{"名": "値", "raw": "\xff\x00"}, Body: body,
	}
}

// plain is a message of no conversation.
func plain(typ, body string) broker.Message {
	return broker.Message{SequenceNumber: 1, MessageID: "id-2", Kind: broker.KindApp, Type: typ, MessageSeq: -1, Priority: 5, Body: []byte(body)}
}

func run(t testing.TB, p *guest.Plugin, messages ...broker.Message) host.Result {
	t.Helper()
	unit := &model.Unit{ID: 1, Messages: messages}
	if messages[0].Group != "" {
		unit.Group, unit.State = "g:"+messages[0].Group, map[string][]byte{"left": []byte("10")}
	}
	return p.Run(t.Context(), &host.Invocation{
		Queue: "orders", Unit: unit, Attempt: 1, Effects: shop{}, Now: func() time.Time { return instant },
		Trace: host.Traceparent("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"),
	})
}

// want fails unless the attempt committed exactly these effects.
func want(t *testing.T, r host.Result, effects ...model.Effect) {
	t.Helper()
	if r.Settlement.Verdict != model.VerdictCommit {
		t.Fatalf("got verdict %d (%s: %s), want a commit", r.Settlement.Verdict, r.Settlement.FailReason, r.Settlement.FailText)
	}
	if diff := cmp.Diff(effects, r.Settlement.Effects); diff != "" {
		t.Errorf("effects: - wanted, + staged\n%s", diff)
	}
}

// TestEcho: bodies of every kind and size, types and properties come back byte for byte, from an instance that is used again.
func TestEcho(t *testing.T) {
	large := bytes.Repeat([]byte("\x00\xff\xfe\r\n\x80 é"), 1<<20/10)
	large = append(large, make([]byte, 1<<20-len(large))...)
	each(t, func(t *testing.T, l *language, wasm []byte) {
		p := load(t, wasm, guest.Options{Limits: guest.Limits{Reply: 2 << 20}, Config: map[string]string{"reply_type": "//t/größe 大"}})
		for _, body := range [][]byte{[]byte("\x00\xff\xfe\r\n\x80"), {}, large, []byte("x"), bytes.Repeat([]byte("y"), 1024), bytes.Repeat([]byte("z"), 1025)} {
			m := said("//t/größe 大", body)
			e := model.Effect{Kind: model.EffectSend, Conversation: "c-1", Message: broker.Outgoing{Type: m.Type, Properties: m.Properties, Body: body}}
			switch {
			case l.command && len(body) == 0: // what prints nothing answers nothing
				want(t, run(t, p, m))
				continue
			case l.command:
				e.Message.Properties = nil
			}
			want(t, run(t, p, m), e)
		}
	})
}

// TestMemoryIsUsedAgain: what one unit needed is there for the next one.
func TestMemoryIsUsedAgain(t *testing.T) {
	each(t, func(t *testing.T, _ *language, wasm []byte) {
		p := load(t, wasm, guest.Options{Limits: guest.Limits{Memory: 24 << 20}})
		for range 100 {
			r := run(t, p, said("t", make([]byte, 200<<10)))
			if r.Settlement.Verdict != model.VerdictCommit || r.InstanceLost {
				t.Fatalf("got verdict %d (%s: %s)", r.Settlement.Verdict, r.Settlement.FailReason, r.Settlement.FailText)
			}
		}
	})
}

// TestFailures: each way to fail is the same rollback in all languages, and the next attempt succeeds.
func TestFailures(t *testing.T) {
	each(t, func(t *testing.T, l *language, wasm []byte) {
		p := load(t, wasm, guest.Options{Limits: guest.Limits{Time: 3 * time.Second, Memory: 32 << 20, Effects: 50}})
		for _, c := range []struct {
			verb, reason, text string
			command            bool // a WASI command can do it too
		}{
			{"fail", model.ReasonHandlerError, "there is no stock", true},
			{"refused", model.ReasonHandlerError, "ERR_UNKNOWN_QUEUE", false},
			{"later", model.ReasonHandlerError, "not yet", false},
			{"crash", model.ReasonTrap, "boom", false},
			{"spin", model.ReasonDeadlineExceeded, "3s", true},
			{"allocate", model.ReasonMemoryLimit, "32 MiB", true},
			{"flood", model.ReasonEffectLimit, "50", false},
		} {
			if l.command && !c.command {
				continue
			}
			result := run(t, p, said(c.verb, nil))
			s := result.Settlement
			if c.verb == "spin" && (!strings.HasPrefix(result.Trap, s.FailText+"\n") || strings.Contains(result.Trap, "checkpoint")) {
				t.Errorf("the stack of a timeout is %q", result.Trap)
			}
			if s.Verdict != model.VerdictRollback || s.FailReason != c.reason || !strings.Contains(s.FailText, c.text) || len(s.Effects) > 0 {
				t.Errorf("%s: got verdict %d, %q, %q, want a rollback with %q, %q", c.verb, s.Verdict, s.FailReason, s.FailText, c.reason, c.text)
			}
			if wanted := map[bool]time.Duration{true: 1500 * time.Millisecond, false: -1}[c.verb == "later"]; s.Pause != wanted {
				t.Errorf("%s: the pause is %v, want %v", c.verb, s.Pause, wanted)
			}
			if r := run(t, p, said("t", []byte("x"))); r.Settlement.Verdict != model.VerdictCommit {
				t.Errorf("after %s: %+v", c.verb, r.Settlement)
			}
		}
	})
}

func TestAnUncaughtReplyOnAnEndedDialogIsADeadLetter(t *testing.T) {
	each(t, func(t *testing.T, l *language, wasm []byte) {
		s := run(t, load(t, wasm, guest.Options{}), said("t", []byte("too late"))).Settlement
		if s.Verdict != model.VerdictDeadLetter || s.Reason != "ConversationEnded" {
			t.Errorf("got verdict %d, %q, %q", s.Verdict, s.Reason, s.FailText)
		}
	})
}

// TestEverythingIsStaged: what a handler asks for arrives as what it says, with each argument in its place.
func TestEverythingIsStaged(t *testing.T) {
	list := map[string]string{"a": "1", "b": "2"}
	each(t, func(t *testing.T, l *language, wasm []byte) {
		if l.command {
			return
		}
		p := load(t, wasm, guest.Options{})
		second := broker.Outgoing{
			Type: "//t", MessageID: "m", SessionID: "s", Properties: map[string]string{"a": "1", "b": "2", "qty": "9"}, Body: []byte("second"),
			Delay: time.Second, TTL: 2 * time.Second, PropertyTypes: map[string]broker.PropertyType{"qty": broker.PropertyInteger},
		}
		second.Subject = "order"
		want(
			t, run(t, p, said("everything", nil)),
			model.Effect{Kind: model.EffectBegin, Conversation: newHandle, From: "//shop/Inventory", To: "//shop/Audit", Lifetime: model.Forever},
			model.Effect{Kind: model.EffectPutState, Key: "left", Value: []byte("10!")},
			model.Effect{Kind: model.EffectDeleteState, Key: "gone"},
			model.Effect{Kind: model.EffectSend, Conversation: newHandle, Message: broker.Outgoing{Type: "//shop/Note", Properties: list, Body: []byte("first")}},
			model.Effect{Kind: model.EffectEnd, Conversation: newHandle},
			model.Effect{Kind: model.EffectTimer, Conversation: "c-1", After: 1500 * time.Millisecond},
			model.Effect{Kind: model.EffectTimer, Conversation: "c-1", Cron: "@daily", Zone: "Europe/Stockholm"},
			model.Effect{Kind: model.EffectCancelTimer, Conversation: "c-1"},
			model.Effect{Kind: model.EffectMove, Conversation: "c-1", Group: "g-9"},
			model.Effect{Kind: model.EffectSendTo, Queue: "triaged", Message: second},
			model.Effect{Kind: model.EffectEnd, Conversation: "c-1", Code: 127, Text: "enough"},
		)
	})
}

// TestFacts: what a handler reads is what there is.
func TestFacts(t *testing.T) {
	each(t, func(t *testing.T, l *language, wasm []byte) {
		if l.command {
			return
		}
		p := load(t, wasm, guest.Options{Config: map[string]string{"greeting": "grüß"}})
		r := run(t, p, said("facts", []byte(`{"b": [1], "a": 7}`)))
		want(t, r)
		const line = "1 id-1 s-1 S g-1 4711 3 値 grüß false 7 55 1772953200000000000"
		if len(r.Logs) != 1 || r.Logs[0].Text != line {
			t.Errorf("logged %+v, want %q", r.Logs, line)
		}
	})
}

// TestSettlement: single messages are settled each in its way, a refused call can be handled, and a whole unit can be given up.
func TestSettlement(t *testing.T) {
	each(t, func(t *testing.T, l *language, wasm []byte) {
		if l.command {
			return
		}
		p := load(t, wasm, guest.Options{})
		own := func(body string) model.Effect {
			return model.Effect{Kind: model.EffectSendTo, Queue: "own", Message: broker.Outgoing{Body: []byte(body)}}
		}
		want(
			t, run(t, p, plain("sort", "good"), plain("", "bad"), plain("", "later"), plain("", "too")),
			own("good"), model.Effect{Kind: model.EffectDeadLetter, Index: 1, Reason: "Bad", Text: "it is bad"},
			model.Effect{Kind: model.EffectDefer, Index: 2}, own("too"),
		)
		want(t, run(t, p, plain("sort", "good"), plain("", "busy")), own("good"), model.Effect{Kind: model.EffectRetry, Index: 1, Text: "it is busy", After: 1500 * time.Millisecond})
		want(t, run(t, p, said("handled", nil)), own("-10"))
		r := run(t, p, said("dead", nil))
		if s := r.Settlement; s.Verdict != model.VerdictDeadLetter || s.Reason != "Bad" || s.Description != "it is bad" || r.InstanceLost {
			t.Errorf("%+v", s)
		}
	})
}

// TestExamples: the example of each SDK echoes, counts in the state, and ends the conversation when its timer fires.
func TestExamples(t *testing.T) {
	for _, l := range languages {
		if l.sdk == "" {
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			wasm, err := pluginbuild.Compile(t.Context(), l.sdk)
			if err != nil {
				t.Fatal(err)
			}
			p := load(t, wasm, guest.Options{})
			attempt := func(count string, m broker.Message) host.Result {
				unit := &model.Unit{ID: 1, Messages: []broker.Message{m}, Group: "g:g-1", State: map[string][]byte{}}
				if count != "" {
					unit.State["count"] = []byte(count)
				}
				return p.Run(t.Context(), &host.Invocation{Queue: "q", Unit: unit, Attempt: 1, Effects: shop{}, Now: time.Now})
			}
			m := said("//t", []byte("\x00x"))
			for before, after := range map[string]string{"": "1", "99": "100"} {
				want(
					t, attempt(before, m),
					model.Effect{Kind: model.EffectSend, Conversation: "c-1", Message: broker.Outgoing{Type: "//t", Properties: m.Properties, Body: m.Body}},
					model.Effect{Kind: model.EffectPutState, Key: "count", Value: []byte(after)},
					model.Effect{Kind: model.EffectTimer, Conversation: "c-1", After: time.Minute},
				)
			}
			m.Kind = broker.KindDialogTimer
			want(
				t, attempt("100", m),
				model.Effect{Kind: model.EffectSend, Conversation: "c-1", Message: broker.Outgoing{Body: []byte("100")}},
				model.Effect{Kind: model.EffectEnd, Conversation: "c-1"},
			)
			m.Kind = broker.KindEndDialog
			want(t, attempt("100", m))
		})
	}
}
