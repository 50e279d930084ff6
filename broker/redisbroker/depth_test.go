package redisbroker

import (
	"fmt"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// countReads has a script count, in the key read, what the server answers to it, element by element.
func countReads(_, source string) string {
	const calls = "local call, pcall_, sub, find, byte, fmt = redis.call, redis.pcall,"
	return strings.Replace(source, calls, `local function counting(f)
  local function count(r)
    if type(r) ~= 'table' then return 1 end
    local n = 0
    for _, x in ipairs(r) do n = n + count(x) end
    return n
  end
  return function(...)
    local r = f(...)
    redis.call('INCRBY', 'read', count(r))
    return r
  end
end
local call, pcall_, sub, find, byte, fmt = counting(redis.call), counting(redis.pcall),`, 1)
}

// TestATurnReadsNoBacklog: what a turn reads does not depend on how much waits in the group that it takes a message from.
func TestATurnReadsNoBacklog(t *testing.T) {
	tier.Slow(t)
	for server, url := range map[string]string{"real": redistest.Borrow(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(server, func(t *testing.T) {
			tier.NoRaceIfEmbedded(t)
			few, many := readsOfTurns(t, url, 20), readsOfTurns(t, url, 1500)
			if few == 0 || many > few {
				t.Errorf("three turns read %d elements with 20 messages waiting and %d with 1,500", few, many)
			}
		})
	}
}

// readsOfTurns counts what three turns read that take messages of a group of two conversations, when n wait of one of them.
func readsOfTurns(t *testing.T, url string, n int) int64 {
	_, fx := newHarness(t, url, countReads)
	defs := queuesNamed("q", "far")
	defs.Services = []broker.Service{{Name: "//Q", Queue: "q"}, {Name: "//Far", Queue: "far", Contracts: []string{broker.ContractDefault}}}
	applyDefinitions(t, fx.b, defs)
	near, long := answering(t, fx.b, "")
	e, err := fx.b.Endpoint(t.Context(), near)
	if err != nil {
		t.Fatal(err)
	}
	_, short := answering(t, fx.b, e.Group)
	say(t, fx.b, long, "b0")
	r := openReader(t, fx.b)
	defer func() { _ = r.Close(t.Context()) }()
	_, held := commitUnits(t, r, nil)
	for i := range n {
		say(t, fx.b, long, fmt.Sprint("b", i+1))
	}
	say(t, fx.b, short, "a0")
	for again := true; again; { // the other slot has all of it filed
		rep, err := r.Turn(t.Context(), model.TurnRequest{Free: []int{1}, Empty: 1, Top: 1})
		if err != nil {
			t.Fatal(err)
		}
		again = rep.Again
	}
	fx.do(t, "SET", "read", 0)
	var got []string
	for range 3 {
		var ids []string
		ids, held = commitUnits(t, r, held)
		got = append(got, ids...)
	}
	same(t, "received", got, "[b1 b2 b3]")
	reads, err := fx.server().Do(t.Context(), "GET", "read").Int64()
	if err != nil {
		t.Fatal(err)
	}
	return reads
}

// answering begins a dialog from q, in group, has its first message received, and returns both handles.
func answering(t *testing.T, b *Broker, group string) (near, far string) {
	t.Helper()
	e, err := b.Begin(t.Context(), broker.Dialog{From: "//Q", To: "//Far", Group: group})
	if err != nil {
		t.Fatal(err)
	}
	say(t, b, e.Handle, "hello")
	d, err := b.Receive(t.Context(), "far", model.ReceiveOptions{Max: 1})
	if err != nil || len(d) != 1 {
		t.Fatalf("received %d messages, %v", len(d), err)
	}
	if _, err := b.Settle(t.Context(), "far", d[0].Token, model.Settlement{Unit: d[0].Unit}); err != nil {
		t.Fatal(err)
	}
	return e.Handle, d[0].Unit.Messages[0].Conversation
}
