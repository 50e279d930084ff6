package redisbroker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/internal/testkit/redistest"
)

// sender sends to the queue q of a server of its own, and counts what it has sent.
type sender struct {
	*testing.T
	b     *Broker
	admin redistest.Client
	sent  int64
}

func newSender(t *testing.T, s *redistest.Server, opt Options) *sender {
	b, err := Open(t.Context(), opt)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	if _, err := b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{rigQueue("q")}}, false); err != nil {
		t.Fatal(err)
	}
	return &sender{T: t, b: b, admin: s.Client(t)}
}

func (x *sender) do(args ...any) {
	x.Helper()
	if err := x.admin.Do(x.Context(), args...).Err(); err != nil {
		x.Fatal(err)
	}
}

// send sends one message, and reports whether a function stored it.
func (x *sender) send() (byFunction bool) {
	x.Helper()
	x.do("CONFIG", "RESETSTAT")
	if _, err := x.b.Send(x.Context(), "q", broker.Outgoing{}); err != nil {
		x.Fatal(err)
	}
	x.sent++
	if stored := x.admin.XLen(x.Context(), x.b.conn.Keys().Prefix("q")+"s:5").Val(); stored != x.sent {
		x.Fatalf("%d sends stored %d messages", x.sent, stored)
	}
	stats := x.admin.InfoMap(x.Context(), "commandstats").Item("Commandstats", "cmdstat_fcall")
	return strings.HasPrefix(stats, "calls=1,") && strings.Contains(stats, "rejected_calls=0,failed_calls=0")
}

func (x *sender) sendUntilByFunction() {
	x.Helper()
	for deadline := time.Now().Add(time.Minute); !x.send(); {
		if time.Now().After(deadline) {
			x.Fatalf("none of %d sends called a function", x.sent)
		}
	}
}

func (x *sender) libraries() int {
	return len(x.admin.FunctionList(x.Context(), redis.FunctionListQuery{LibraryNamePattern: "parley_append_*"}).Val())
}

func TestABusyClientCallsFunctionsWhileTheServerHasThem(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	x := newSender(t, s, Options{URL: s.URL()})
	for range 5 {
		x.send()
	}
	if x.libraries() != 0 {
		t.Error("a few sends left a library")
	}
	addRelease := func(n int) {
		x.do("FUNCTION", "LOAD", fmt.Sprintf("#!lua name=parley_append_%[1]d\nredis.register_function('f%[1]d', function() end)", n))
	}
	addRelease(0)
	if x.sendUntilByFunction(); x.libraries() != 2 {
		t.Errorf("beside another release there are %d libraries", x.libraries())
	}

	x.do("FUNCTION", "FLUSH")
	for n := range 4 {
		addRelease(n)
	}
	if x.send() {
		t.Error("a function that is gone was called")
	}
	redistest.Eventually(t, "that call alone to replace the four other releases", func() bool { return x.libraries() == 1 })
	x.sendUntilByFunction()

	digest := x.b.conn.DigestOf("append")
	x.do("FUNCTION", "LOAD", "REPLACE", fmt.Sprintf("#!lua name=parley_append_%[1]s\nredis.register_function('%[1]s', function() return {'OK', '1'} end)", digest))
	upgraded := newSender(t, s, Options{URL: s.URL()}) // the loaded library has the same script, but is linked otherwise
	upgraded.sent = x.sent
	upgraded.sendUntilByFunction()
	x.sent = upgraded.sent

	x.do("ACL", "SETUSER", "default", "-fcall")
	for range 2 {
		if x.send() {
			t.Error("a denied function was called")
		}
	}
}

func TestAUserWithoutFunctionsIsDeniedNothing(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	url, _ := least(t, "n", s)
	x := newSender(t, s, Options{URL: url, Namespace: "n"})
	for range 300 {
		x.send()
	}
	if wantNothingRefused(t, s, "n"); x.libraries() != 0 {
		t.Error("it loaded a library")
	}
}

func TestAnErrorInAFunctionNamesItsSourceAndIsNotRepeated(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	x := newSender(t, s, Options{URL: s.URL(), functions: conn.FunctionsAtOnce})
	x.send()
	x.do("SET", x.b.conn.Keys().Prefix("q")+"pc", "not a hash")
	_, viaFunction := x.b.Send(t.Context(), "q", broker.Outgoing{})
	x.b = newSender(t, s, Options{URL: s.URL()}).b
	_, viaScript := x.b.Send(t.Context(), "q", broker.Outgoing{})
	_, place, _ := strings.Cut(fmt.Sprint(viaScript), "(at append.lua:")
	if text := fmt.Sprint(viaFunction); place == "" || !strings.Contains(text, "user_function") || !strings.HasSuffix(text, "(at append.lua:"+place) {
		t.Errorf("the function failed with %v, and the script with %v", viaFunction, viaScript)
	}
}
