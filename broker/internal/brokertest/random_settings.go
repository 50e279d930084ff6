package brokertest

import (
	"flag"
	"os"
	"sync"
	"testing"
)

// hunts counts the random tests in progress. rapid's settings are flags of the whole test binary, which concurrent suites share.
var hunts struct {
	mu      sync.Mutex // guards the fields below
	n       int
	restore []func()
}

// hunting configures rapid for random broker tests, until the last concurrent caller has called the returned function.
func hunting(t testing.TB) (done func()) {
	t.Helper()
	hunts.mu.Lock()
	defer hunts.mu.Unlock()
	if hunts.n == 0 {
		hunts.restore = []func(){
			setFlag(t, "rapid.steps", "100"),       // opening a broker costs more than some steps
			setFlag(t, "rapid.nofailfile", "true"), // handles differ from run to run, so a file would not replay
		}
		// Use a fixed seed, so that a test run shows the effect of a change and not a new finding. make random uses new seeds.
		if seed := flag.Lookup("rapid.seed"); os.Getenv("PARLEY_RANDOM_STEPS") == "" && seed != nil && seed.Value.String() == "0" {
			hunts.restore = append(hunts.restore, setFlag(t, "rapid.seed", "7"))
		}
	}
	hunts.n++
	return func() {
		hunts.mu.Lock()
		defer hunts.mu.Unlock()
		if hunts.n--; hunts.n == 0 {
			for _, restore := range hunts.restore {
				restore()
			}
		}
	}
}

// setFlag sets a flag of rapid until the returned function is called.
func setFlag(t testing.TB, name, value string) (restore func()) {
	t.Helper()
	f := flag.Lookup(name)
	if f == nil {
		t.Fatalf("rapid has no flag %s", name)
	}
	old := f.Value.String()
	if err := f.Value.Set(value); err != nil {
		t.Fatalf("set %s: %v", name, err)
	}
	return func() { _ = f.Value.Set(old) }
}
