package conn

import (
	"testing"
	"time"
)

func TestAServersClockIsNeverThoughtToBeAhead(t *testing.T) {
	var c serverClock
	if _, _, ok := c.now(""); ok {
		t.Error("a clock is known that was never seen")
	}
	if moved := c.saw("", 5_000_000); moved != 0 {
		t.Errorf("the first sight: moved by %v", moved)
	}
	at, age, ok := c.now("")
	if !ok || at.Sub(time.UnixMilli(5_000_000)) != age {
		t.Errorf("got %v after %v", at, age)
	}
	for _, by := range []time.Duration{-2 * time.Hour, -90 * time.Second, 300 * time.Second} {
		began := time.Now()
		known, _, _ := c.now("")
		if moved := c.saw("", known.Add(by).UnixMilli()); (moved - by).Abs() > time.Second+time.Since(began) {
			t.Errorf("set by %v: seen as %v", by, moved)
		}
	}
	if _, _, ok := c.now("another node"); ok {
		t.Error("the clock of another node is taken for its own")
	}
}
