package guest

import (
	"fmt"
	"strings"
	"testing"

	"parley/broker"
	"parley/sdk/abi"
)

// jsonProxy has a unit with these bodies.
func jsonProxy(t testing.TB, bodies ...string) *proxy {
	messages := make([]broker.Message, len(bodies))
	for i, body := range bodies {
		messages[i] = plain(body)
	}
	return newProxy(t, Options{}, invocation(messages...))
}

// TestJSONPicture: the memory picture of message_json in docs/reference/abi.md is what happens, and nothing is written where it does not fit.
func TestJSONPicture(t *testing.T) {
	p := jsonProxy(t, `{"a": 1, "b": [2]}`)
	for _, c := range []struct {
		room  uint64
		after string
	}{{7, `{a}?{"a":1}?`}, {6, "{a}?????????"}, {7, `{a}?{"a":1}?`}} {
		p.wipe()
		p.put(0, "{a}")
		if n := p.call("message_json", 0, 0, 3, 4, c.room); n != 7 {
			t.Errorf("with room for %d: returned %d", c.room, n)
		}
		p.want(0, c.after)
	}
}

// cut calls message_json and returns what it wrote.
func (p *proxy) cut(index uint64, spec string) string {
	p.t.Helper()
	p.put(0, spec)
	n := p.call("message_json", index, 0, uint64(len(spec)), memorySize/2, memorySize/2)
	if n < 0 {
		return abi.Errno(n).Name()
	}
	b, _ := p.memory().Read(memorySize/2, uint32(n))
	return string(b)
}

// TestJSONOfEachMessage: what was cut last answers for the same body and spec only.
func TestJSONOfEachMessage(t *testing.T) {
	p := jsonProxy(t, `{"a":1,"b":2}`, `{"a":3,"b":4}`, `{"a":1,`, strings.Repeat("[", 10001))
	for _, c := range []struct {
		index      uint64
		spec, want string
	}{
		{0, "{a}", `{"a":1}`},
		{1, "{a}", `{"a":3}`},
		{1, "{b}", `{"b":4}`},
		{2, "{b}", "ERR_FORMAT"},
		{1, "{b}", `{"b":4}`},
		{3, "{b}", "ERR_TOO_DEEP"},
		{3, "{b", "ERR_INVALID"},
		{0, "", `{"a":1,"b":2}`},
	} {
		if got := p.cut(c.index, c.spec); got != c.want {
			t.Errorf("message %d, %s: got %s, want %s", c.index, c.spec, got, c.want)
		}
	}
	for index, want := range []int64{13, 13, 7, 10000} {
		if n := p.call("message_json_offset", uint64(index)); n != want {
			t.Errorf("message %d is wrong at %d, want %d", index, n, want)
		}
	}
	p.in.inv.Unit.Messages[0].Body = []byte(`{"a":5,"b":6}`) // as a later look puts another message in the place of one
	if got := p.cut(0, ""); got != `{"a":5,"b":6}` {
		t.Errorf("another body: got %s", got)
	}
}

// TestJSONIsPaidFor by the byte of the body, refused ones included; once in an attempt, and in each as much as in the one before.
func TestJSONIsPaidFor(t *testing.T) {
	body := `{"a":"` + strings.Repeat("b", 10000) + `"}`
	p := jsonProxy(t, body, body+"x")
	used := func(name string, args ...uint64) uint64 {
		before := p.in.meter.Used(int64(p.in.counter.Get()))
		p.call(name, args...)
		return uint64(p.in.meter.Used(int64(p.in.counter.Get())) - before)
	}
	p.put(0, "{b}")
	price := uint64(len(body) * jsonPrice / bytesPerUnit)
	first := used("message_json", 0, 0, 3, 0, 0)
	if first < price {
		t.Errorf("got %d units for %d bytes, want at least %d", first, len(body), price)
	}
	if again := used("message_json", 0, 0, 3, 100, 100); again >= price {
		t.Errorf("got %d units for the same with a larger buffer: it was read again", again)
	}
	p.in.reset(p.in.inv)
	if next := used("message_json", 0, 0, 3, 0, 0); next != first {
		t.Errorf("got %d units in the next attempt, %d in the first", next, first)
	}
	for name, args := range map[string][]uint64{"message_json": {1, 0, 3, 0, 0}, "message_json_offset": {1}} {
		if n := used(name, args...); n < price {
			t.Errorf("%s: got %d units for a body that is no JSON, want at least %d", name, n, price)
		}
	}
}

// TestKeptJSONIsBounded: a guest with ever new specs, or a large body, makes its instance keep no more than the bounds.
func TestKeptJSONIsBounded(t *testing.T) {
	p := jsonProxy(t, `{"a1":1,"b":"`+strings.Repeat("b", 2*keptCut)+`"}`)
	for i := range 100 {
		if got, want := p.cut(0, fmt.Sprintf("{a%d%s}", i, strings.Repeat(" ", 2000))), `{}`; got != want && i != 1 {
			t.Fatalf("spec %d: got %s, want %s", i, got, want)
		}
	}
	size := 0
	for spec := range p.in.cuts.specs {
		size += len(spec)
	}
	if size > keptSpecs || size != p.in.cuts.specBytes {
		t.Errorf("%d bytes of specs are kept, and %d counted, want at most %d", size, p.in.cuts.specBytes, keptSpecs)
	}
	p.call("message_json", 0, 0, 0, 0, 0)
	if p.in.reset(p.in.inv); cap(p.in.cuts.last) > keptCut || p.in.cuts.body != nil {
		t.Errorf("a buffer of %d bytes is kept, want at most %d", cap(p.in.cuts.last), keptCut)
	}
}
