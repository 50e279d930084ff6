package brokertest

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// plantedRun is how many steps a run makes that hunts a planted fault: most faults show early.
const plantedRun = 60

// Catch is how the randomised test found a planted fault.
type Catch struct {
	Said  string // the difference, "" for none
	Seed  int    // of the run that showed it
	Steps int    // made until then, in all runs
}

// Catches lets the randomised test hunt brokers that open makes, which have a fault planted on purpose, in runs with the seeds from
// seed on: one that showed the fault at once may need a few more after the test has changed. It ends with the first difference, and fails
// t when steps steps show none. often names what the fault needs to show, a step or an effect on conversations, where that is rare; "" is for any other.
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
