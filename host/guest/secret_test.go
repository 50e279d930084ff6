package guest

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/tier"
	"parley/sdk/abi"
)

// token is a secret with a letter that is written otherwise in quotes.
const token = `hunter2"rabbit`

// everythingSaid is all texts of a result, and what the host logged.
func everythingSaid(r host.Result, log string) string {
	s := r.Settlement
	return fmt.Sprintf("%s\n%+v\n%+v\n%q %q %q %q %q %v", log, r.Logs, r.Spans, s.FailReason, s.FailText, s.Reason, s.Description, r.Trap, r.Fault)
}

// forms are how a secret could be found in a text.
func forms(secret string) []string {
	all := []string{secret, strings.Trim(fmt.Sprintf("%q", secret), `"`)}
	for before := range 3 {
		code := base64.RawStdEncoding.EncodeToString([]byte(strings.Repeat("u", before) + secret))
		all = append(all, code[4:len(code)-4])
	}
	return all
}

func wantHidden(t *testing.T, said string) {
	t.Helper()
	for _, form := range forms(token) {
		if strings.Contains(said, form) {
			t.Errorf("%q is in\n%s", form, said)
		}
	}
}

// TestNoTextHoldsASecret: however a handler ends, what it says leaves without its secret, and with all else.
func TestNoTextHoldsASecret(t *testing.T) {
	tier.Slow(t)
	var log bytes.Buffer
	secrets := NewSecrets(map[string]string{"TOKEN": token})
	p := load(t, goGuest(t, "testdata/leaky"), Options{
		Log: slog.New(slog.NewTextHandler(&log, nil)), Capabilities: []Capability{SecretOf + "TOKEN"}, Secrets: secrets,
	})
	inv := func(body string) *host.Invocation {
		i := invocation(plain(body))
		i.Effects = effects{check: func(_ context.Context, e *model.Effect) error {
			return broker.ErrUnknownEntity.With("there is no queue %q", e.Queue)
		}}
		return i
	}
	for verb, verdict := range map[string]model.Verdict{"commit": model.VerdictCommit, "fail": model.VerdictRollback, "panic": model.VerdictRollback, "dead": model.VerdictDeadLetter} {
		log.Reset()
		r := p.Run(t.Context(), inv(verb))
		if r.Settlement.Verdict != verdict {
			t.Fatalf("%s: got verdict %d (%s)", verb, r.Settlement.Verdict, r.Settlement.FailText)
		}
		said := everythingSaid(r, log.String())
		wantHidden(t, said)
		for _, want := range []string{"log ***", "stdout *** in two parts", "stderr ", "with ***"} {
			if !strings.Contains(said, want) {
				t.Errorf("%s: %q is missing in\n%s", verb, want, said)
			}
		}
	}
}

// TestNewSecrets: an attempt sees those of its beginning, the next one new ones, and the old ones stay hidden.
func TestNewSecrets(t *testing.T) {
	secrets := NewSecrets(map[string]string{"TOKEN": "first-word"})
	p := load(t, proxyModule(), Options{Capabilities: []Capability{SecretOf + "TOKEN"}, Secrets: secrets})
	wantCommit(t, attemptOf(t, p, ""))
	if p.Idle() != 1 {
		t.Fatalf("%d instances wait, want 1", p.Idle())
	}
	secrets.Replace(map[string]string{"TOKEN": "first-word"})
	if p.take(nil) == nil {
		t.Error("the same secret costs an instance")
	}
	wantCommit(t, attemptOf(t, p, ""))
	secrets.Replace(map[string]string{"TOKEN": "second-word"})
	if p.take(nil) != nil {
		t.Error("an instance with the old secret may run again")
	}
	if got := p.Hide("first-word second-word"); got != "*** ***" {
		t.Errorf("got %q", got)
	}
}

// TestSecret: only what is granted by name is answered.
func TestSecret(t *testing.T) {
	p := newProxy(t, Options{Capabilities: []Capability{SecretOf + "TOKEN", SecretOf + "GONE"}, Secrets: NewSecrets(map[string]string{"TOKEN": "abc", "OTHER": "x"})}, dialogInvocation())
	p.wipe()
	p.put(0, "TOKENOTHERGONE")
	if n := p.call("secret", 0, 5, 20, 5); n != 3 {
		t.Errorf("got %d, want 3", n)
	}
	p.want(20, "abc")
	if n := p.call("secret", 5, 5, 20, 5); n != int64(abi.ErrDenied) || p.in.denied != "secret:OTHER" {
		t.Errorf("one that is not granted: got %d, and %q was denied", n, p.in.denied)
	}
	if n := p.call("secret", 10, 4, 20, 5); n != int64(abi.ErrNotFound) {
		t.Errorf("one that the host does not have: got %d", n)
	}
}

func TestHide(t *testing.T) {
	set := NewSecrets(map[string]string{"a": "0123456789", "key": "-----BEGIN\nline-of-key\n-----END", "short": "abcdefg"}).current()
	for _, c := range []struct {
		text        string
		front, back bool
		want        string
	}{
		{"", true, true, ""},
		{"x 0123456789 y0123456789", false, false, "x *** y***"},
		{"short ones stay: abcdefg", false, false, "short ones stay: abcdefg"},
		{"a line: line-of-key.", false, false, "a line: ***."},
		{"456789 was cut in front", true, false, "*** was cut in front"},
		{"456789 was not", false, false, "456789 was not"},
		{"cut behind 01234", false, true, "cut behind ***"},
		{"nothing of it 012", false, true, "nothing of it 012"}, // three letters tell little
		{"in an address 0123456789&x", false, false, "in an address ***&x"},
	} {
		if got := set.hide(c.text, c.front, c.back); got != c.want {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
	if got := (*secretSet)(nil).hide("x", true, true); got != "x" {
		t.Errorf("without secrets: got %q", got)
	}
}

// TestCutSecrets: what is left of a secret at the edge of what is kept does not show.
func TestCutSecrets(t *testing.T) {
	set := NewSecrets(map[string]string{"a": "0123456789"}).current()
	s := tail{limit: 16, secrets: set}
	for _, part := range []string{"xxx01234", "56789", " and more"} {
		s.write([]byte(part))
	}
	if got := s.said(); got != "*** and more" {
		t.Errorf("got %q of %q", got, s.kept())
	}
}

// TestCommandSecrets: a command finds its secrets among its variables.
func TestCommandSecrets(t *testing.T) {
	tier.Slow(t)
	p := loadCommand(t, Options{Capabilities: []Capability{SecretOf + "API_KEY"}, Secrets: NewSecrets(map[string]string{"API_KEY": "0123456789", "OTHER": "9876543210"})})
	r := p.Run(t.Context(), invocation(dialogMessage("environment")))
	wantCommit(t, r)
	if got := string(r.Settlement.Effects[0].Message.Body); !strings.Contains(got, "PARLEY_SECRET_API_KEY=0123456789") || strings.Count(got, "API_KEY=0123456789") != 2 || strings.Contains(got, "9876543210") {
		t.Errorf("got\n%s", got)
	}
}

func TestEscapedSecrets(t *testing.T) {
	set := NewSecrets(map[string]string{"a": `pa&ss"word x/@?`}).current()
	for where, text := range map[string]string{
		"JSON":              `pa&ss\"word x/@?`,
		"JSON for HTML":     `pa\u0026ss\"word x/@?`,
		"a query":           "pa%26ss%22word+x%2F%40%3F",
		"a query without +": "pa%26ss%22word%20x%2F%40%3F",
		"a password":        "pa&ss%22word%20x%2F%40%3F",
		"a part of a path":  "pa&ss%22word%20x%2F@%3F",
		"a path":            "pa&ss%22word%20x/@%3F",
		"a fragment":        "pa&ss%22word%20x/@?",
	} {
		if got := set.hide(text, false, false); got != "***" {
			t.Errorf("in %s: got %s", where, got)
		}
	}
}
