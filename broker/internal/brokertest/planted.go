package brokertest

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// plantedRun is the number of steps per run when searching for an injected bug: most show early.
const plantedRun = 60

// Catch describes how the randomised test found an injected bug.
type Catch struct {
	Said  string // the difference, "" for none
	Seed  int    // of the run that showed it
	Steps int    // made until then, in all runs
}

// Catches runs the randomised test on brokers from open, which have an injected bug, with consecutive seeds starting at seed: a seed that once found the
// bug may miss it after the test has changed. It stops at the first difference, and fails t if none shows within steps steps. often names a rare step or
// conversation effect that the bug needs, to make it frequent, or is "".
func Catches(t testing.TB, open New, seed, steps int, often string) Catch {
	t.Helper()
	for made := 0; made < steps; seed++ {
		c := Play(t, open, seed, often)
		made += c.Steps
		if c.Said != "" {
			c.Steps = made
			return c
		}
	}
	t.Fatalf("%d random steps found nothing", steps)
	return Catch{}
}

// Play makes the one short run of a seed, with often as in Catches.
func Play(t testing.TB, open New, seed int, often string) Catch {
	t.Helper()
	c := Catch{Seed: seed}
	var d *driver
	rapid.Custom(func(r *rapid.T) (none bool) {
		defer func() {
			if p := recover(); p != nil {
				c.Said, _, _ = strings.Cut(fmt.Sprint(p), "\nafter:")
			}
		}()
		d = newDriver(t, r, open, false)
		defer d.stop()
		d.prefer(often)
		for range plantedRun {
			d.step(r)
			d.compare()
		}
		d.rest.finish()
		return none
	}).Example(seed)
	c.Steps = d.steps
	return c
}
