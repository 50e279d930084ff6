package guest

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

var command = sync.OnceValues(func() ([]byte, error) {
	out := filepath.Join(built.dir, "command.wasm")
	cmd := exec.Command("go", "build", "-o", out, "./testdata/command") // as plugins are built, so the standard library is compiled once
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=-trimpath -buildvcs=false")
	if said, err := cmd.CombinedOutput(); err != nil {
		return said, err
	}
	return os.ReadFile(out)
})

func loadCommand(t *testing.T, opts Options) *Plugin {
	t.Helper()
	wasm, err := command()
	if err != nil {
		t.Fatalf("%v\n%s", err, wasm)
	}
	return load(t, wasm, opts)
}

func dialogMessage(body string) broker.Message {
	m := plain(body)
	m.Conversation, m.Group, m.MessageSeq = newHandle, "g-1", 0
	return m
}

// TestCommandReplies: a WASI command needs no SDK: stdin is the body, stdout the reply.
func TestCommandReplies(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	p := loadCommand(t, Options{Config: map[string]string{"reply_type": "//t/Answer"}})
	r := p.Run(t.Context(), invocation(dialogMessage("hello"), dialogMessage("exit0")))
	wantCommit(t, r)
	wantEffects(t, r.Settlement.Effects, []model.Effect{
		{Kind: model.EffectSend, Conversation: newHandle, Message: broker.Outgoing{Type: "//t/Answer", Body: []byte("HELLO")}},
		{Kind: model.EffectSend, Conversation: newHandle, Message: broker.Outgoing{Type: "//t/Answer", Body: []byte("done")}},
	})
	if lines := of(r.Logs, "stderr"); len(lines) != 1 || lines[0] != "note" {
		t.Errorf("stderr: %q", lines)
	}
	if len(of(r.Logs, "stdout")) != 0 || r.Fuel == 0 {
		t.Errorf("logs %+v, fuel %d", r.Logs, r.Fuel)
	}
	if info := p.Info(); !info.Command {
		t.Errorf("%+v", info)
	}
}

// TestCommandWithoutConversation: what a command prints for a plain message or for the end of a dialog is a diagnostic.
func TestCommandWithoutConversation(t *testing.T) {
	tier.Slow(t)
	p := loadCommand(t, Options{})
	end := dialogMessage("end")
	end.Kind = broker.KindEndDialog
	for _, m := range []broker.Message{plain("end"), end} {
		r := p.Run(t.Context(), invocation(m))
		wantCommit(t, r)
		if lines := of(r.Logs, "stdout"); len(lines) != 1 || lines[0] != "END" || len(r.Settlement.Effects) != 0 {
			t.Errorf("stdout %q, effects %+v", lines, r.Settlement.Effects)
		}
	}
}

func TestCommandEnvironment(t *testing.T) {
	tier.Slow(t)
	p := loadCommand(t, Options{Config: map[string]string{"stock": "gear=4"}})
	inv := dialogInvocation()
	inv.Unit.Messages = inv.Unit.Messages[:1]
	inv.Unit.Messages[0].Body = []byte("environment")
	inv.Unit.Messages[0].Properties = map[string]string{"content-type": "text/plain", "nul": "\x00", "user_id": "7", "user-id": "<8>", "USER ID": "9", "名": "前", "値": "1", "raw": "\xff"}
	inv.Unit.Messages[0].PropertyTypes = map[string]broker.PropertyType{"user_id": broker.PropertyInteger}
	inv.Unit.Messages[0].Subject, inv.Unit.Messages[0].ReplyTo = "order", "answers"
	r := p.Run(t.Context(), inv)
	wantCommit(t, r)
	want := "GOMEMLIMIT=" + p.collectorLimit() + `
PARLEY_ATTEMPT=3
PARLEY_CONFIG_STOCK=gear=4
PARLEY_CONTRACT=//shop/Stock
PARLEY_CONVERSATION=c-1
PARLEY_DELIVERY_COUNT=2
PARLEY_FAR_SERVICE=//shop/Line
PARLEY_GROUP=g-1
PARLEY_MESSAGE_ID=id-1
PARLEY_MESSAGE_KIND=S
PARLEY_MESSAGE_TYPE=//shop/StockRequest
PARLEY_PROPERTIES={"USER ID":"9","content-type":"text/plain","nul":"\u0000","user-id":"<8>","user_id":7,"値":"1","名":"前"}
PARLEY_PROPERTIES_BASE64={"raw":"/w=="}
PARLEY_PROPERTY_CONTENT_TYPE=text/plain
PARLEY_PROPERTY_RAW=` + "\xff" + `
PARLEY_PROPERTY_USER_ID=9
PARLEY_PROPERTY__=1
PARLEY_QUEUE=orders
PARLEY_REPLY_TO=answers
PARLEY_SEQUENCE_NUMBER=4711
PARLEY_SERVICE=//shop/Inventory
PARLEY_SESSION_ID=s-1
PARLEY_SUBJECT=order
TRACEPARENT=00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01`
	if got := string(r.Settlement.Effects[0].Message.Body); got != want {
		t.Errorf("the environment is\n%s", got)
	}
}

// TestCommandWithManyProperties: messages that were stored before there was a limit are delivered, in a time that is in proportion to them.
func TestCommandWithManyProperties(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	p := loadCommand(t, Options{Limits: Limits{Reply: 8 << 20}})
	m := dialogMessage("environment")
	m.Properties = map[string]string{}
	for i := range 100_000 {
		m.Properties[fmt.Sprintf("p%d", i)] = "v"
	}
	r := p.Run(t.Context(), invocation(m))
	wantCommit(t, r)
	if got := bytes.Count(r.Settlement.Effects[0].Message.Body, []byte("PARLEY_PROPERTY_P")); got != len(m.Properties) {
		t.Errorf("got %d of %d properties", got, len(m.Properties))
	}
}

// TestCommandFails: any exit but 0 rolls the whole unit back, with the end of stderr as the error.
func TestCommandFails(t *testing.T) {
	tier.Slow(t)
	roomy, short := loadCommand(t, Options{}), loadCommand(t, Options{Limits: Limits{Time: 500 * time.Millisecond}})
	for _, c := range []struct{ body, reason, text string }{
		{"exit", model.ReasonHandlerError, "exit code 3: the stock is gone"},
		{"panic", model.ReasonHandlerError, "exit code 2: panic: boom"},
		{"flood", model.ReasonOutputLimit, "262144 bytes"},
		{"sleep", model.ReasonDeadlineExceeded, "500ms"},
		{"spin", model.ReasonDeadlineExceeded, "500ms"},
	} {
		p := roomy
		if c.reason == model.ReasonDeadlineExceeded {
			p = short
		}
		r := p.Run(t.Context(), invocation(dialogMessage("fine"), dialogMessage(c.body), dialogMessage("never")))
		wantRollback(t, r, c.reason, c.text)
		if lines := of(r.Logs, "stderr"); len(lines) == 0 || lines[0] != "note" {
			t.Errorf("%s: stderr is %q", c.body, lines)
		}
	}
}

// TestCommandReplyRefused: a reply the broker refuses is a rollback with the broker's words.
func TestCommandReplyRefused(t *testing.T) {
	tier.Slow(t)
	p := loadCommand(t, Options{})
	inv := invocation(dialogMessage("hello"))
	inv.Effects = effects{check: func(context.Context, *model.Effect) error { return broker.ErrTypeNotInContract }}
	r := p.Run(t.Context(), inv)
	wantRollback(t, r, model.ReasonHandlerError, "8431")
	if !strings.Contains(r.Settlement.FailText, "the reply was rejected") {
		t.Errorf("%q", r.Settlement.FailText)
	}
}

func TestACommandReportsItsMemoryAfterItExits(t *testing.T) {
	tier.Slow(t)
	p := loadCommand(t, Options{})
	if got, least := attemptOf(t, p, "exit0").Usage.Memory, int64(p.info.Memory.Min)*pageSize; got < least {
		t.Errorf("got %d bytes, want at least %d", got, least)
	}
}
