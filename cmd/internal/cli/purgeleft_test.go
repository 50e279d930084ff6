package cli

import (
	"strings"
	"testing"

	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

func TestAPurgeSaysWhatItLeaves(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: carts}]")
	if got := s.run("queue", "purge", "carts", "--yes").err; strings.Contains(got, "left") {
		t.Errorf("the purge of an empty queue said %q", got)
	}
	s.must("session", "state", "set", "carts", "ada", "items", "3")
	s.must("session", "state", "set", "carts", "bob", "items", "1")
	s.must("send", "carts", "--body", "x")
	c, err := cmdutil.Connect(t.Context(), cmdutil.ConnectOptions{URL: s.redis, Namespace: s.ns})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	received, err := inclient.Store(c.Client).Receive(t.Context(), "carts", model.ReceiveOptions{})
	if err == nil {
		_, err = inclient.Store(c.Client).Settle(t.Context(), "carts", received[0].Token, model.Settlement{Unit: received[0].Unit, Verdict: model.VerdictDefer})
	}
	if err != nil {
		t.Fatal(err)
	}
	got := s.run("queue", "purge", "carts", "--yes").err
	if !strings.Contains(got, "1 deferred message left") || !strings.Contains(got, "state of 2 sessions") {
		t.Errorf("the purge said %q", got)
	}
	if got := s.run("deadletter", "purge", "carts", "--yes").err; strings.Contains(got, "left") {
		t.Errorf("the purge of its dead letters said %q", got)
	}
}
