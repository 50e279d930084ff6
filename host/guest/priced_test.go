package guest

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/tetratelabs/wazero/api"

	"parley/internal/model"
)

// TestHostileGuestsUseUpTheirFuel: whatever a guest has others do for it is paid for, so a limit in units ends it long before its time.
func TestHostileGuestsUseUpTheirFuel(t *testing.T) {
	for _, h := range hostiles() {
		t.Run(h.name, func(t *testing.T) {
			const limit = 3_000_000
			limits := endlessLimits(time.Hour)
			limits.Fuel = limit
			r := attemptOf(t, load(t, h.wasm(), Options{Limits: limits}), "")
			if reason := r.Settlement.FailReason; reason != model.ReasonFuelExhausted && !strings.HasPrefix(h.name, "recursion") {
				t.Errorf("got %+v, want %s", r.Settlement, model.ReasonFuelExhausted)
			}
			if r.Fuel > limit+5_000_000 { // a fill of 32 MiB
				t.Errorf("got %d units used of %d", r.Fuel, limit)
			}
		})
	}
}

// TestCallStackIsHeld: however large the frames of a recursion are, it ends soon after maxStack.
func TestCallStackIsHeld(t *testing.T) {
	for _, h := range hostiles() {
		if !strings.HasPrefix(h.name, "recursion") {
			continue
		}
		t.Run(h.name, func(t *testing.T) {
			in := instantiated(t, load(t, h.wasm(), Options{Limits: Limits{Time: time.Hour}}))
			in.slice = longestSlice // it was prompt so far
			in.begin(context.Background(), 0, 0)
			defer in.endBusy()
			if err := in.handle.CallWithStack(&in.call, in.stack[:]); !errors.Is(err, errStack) {
				t.Errorf("got %v, want %v", err, errStack)
			}
			if n := in.calls.Len(); n > 3*maxStack { // the runtime doubles it
				t.Errorf("got a stack of %d MiB, want hardly more than %d", n>>20, maxStack>>20)
			}
		})
	}
}

// TestEndlessRecursionInAStartFunction is a stack overflow as it is in a handler.
func TestEndlessRecursionInAStartFunction(t *testing.T) {
	h := hostile{types: [][]byte{signatureOf("", "")}, helper: []byte("\x00" + call(1) + call(1) + "\x0b"), start: true}
	_, err := Load(t.Context(), h.wasm(), Options{Limits: Limits{Time: time.Hour}})
	if err == nil || !strings.Contains(err.Error(), model.ReasonStackOverflow) || !strings.Contains(err.Error(), "more than 32 MiB") {
		t.Errorf("got %v, want %s, and for our limit, not the runtime's", err, model.ReasonStackOverflow)
	}
}

// TestReferencesToFunctionsTakeNoMemory: the runtime would keep a record of each ref.func until the instance ends.
func TestReferencesToFunctionsTakeNoMemory(t *testing.T) {
	h := hostile{code: []byte(forever + times(100, "\xd2\x00"+drop) + again)}
	limits := endlessLimits(time.Hour)
	limits.Fuel = 10_000_000
	p := load(t, h.wasm(), Options{Limits: limits})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	attemptOf(t, p, "")
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 10<<20 {
		t.Errorf("got %d MiB allocated by ten million references, want next to nothing", n>>20)
	}
}

// TestSlicesFollowTheGuest: they become shorter when it comes by late, and longer again, within their bounds.
func TestSlicesFollowTheGuest(t *testing.T) {
	for _, c := range []struct {
		name              string
		slice, took, want int64
	}{
		{"prompt", 1000, 1, 2000},
		{"as long as wanted", 1000, late, 1000},
		{"late", 100_000, 10 * late, 5000},
		{"very late", 100_000, 1000 * late, leastSlice},
		{"prompt with the longest", longestSlice, 1, longestSlice},
	} {
		if got := sliceAfter(c.slice, c.took); got != c.want {
			t.Errorf("%s: got %d units after %d, want %d", c.name, got, c.slice, c.want)
		}
	}
}

// TestSlicesOfADearGuest: work that takes long for its price gets short slices, and waiting is none.
func TestSlicesOfADearGuest(t *testing.T) {
	c := &clock{plugin: &Plugin{}, counter: &counted{}}
	c.begin(context.Background(), 0, mono()+int64(time.Hour))
	defer c.endBusy()
	c.slice = longestSlice
	c.resumed -= 100 * late
	c.nextSlice()
	if c.slice >= longestSlice/10 {
		t.Errorf("got a slice of %d after one of 100 ms", c.slice)
	}
	short := c.slice
	asked := mono() - 100*late // the broker took so long
	c.resumed = asked
	c.endWait(asked)
	c.nextSlice()
	if c.slice < short {
		t.Errorf("got %d units after %d: the guest waited only", c.slice, short)
	}
}

// counted is a counter without a guest.
type counted struct {
	api.MutableGlobal
	n uint64
}

func (c *counted) Get() uint64  { return c.n }
func (c *counted) Set(n uint64) { c.n = n }

// TestManySmallBuffersArePaidFor: what a host function does in many small steps adds up.
func TestManySmallBuffersArePaidFor(t *testing.T) {
	vectors := make([]byte, 0, 8*1000)
	for range 1000 {
		vectors = append(vectors, 0, 0, 0, 0, 160, 0, 0, 0) // 160 bytes at 0
	}
	p := newProxy(t, Options{}, invocation(plain("")))
	p.memory().Write(1000, vectors)
	before := p.in.counter.Get()
	if errno := fdWrite(p.in, p.memory(), []uint64{1, 1000, 1000, 0}); errno != 0 {
		t.Fatalf("got error %d", errno)
	}
	if used := before - p.in.counter.Get(); used < 1000*160/bytesPerUnit {
		t.Errorf("got %d units for 1,000 buffers of 160 bytes, want one for %d bytes", used, bytesPerUnit)
	}
}
