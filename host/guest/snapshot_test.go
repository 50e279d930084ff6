//go:build sdks

package guest_test

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
)

var startsInARow = flag.Int("starts", 10, "failures in a row of each plugin that gets no snapshot")

// buildWithPackages compiles a copy of a TypeScript plugin, with the packages of its lock file.
func buildWithPackages(source string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "snapshots-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
		return nil, err
	}
	npm := exec.Command("npm", "ci", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund", "--loglevel=error")
	npm.Dir, npm.Stderr = dir, os.Stderr
	if err := npm.Run(); err != nil {
		return nil, err
	}
	return pluginbuild.Compile(context.Background(), dir)
}

var startsModule = sync.OnceValues(func() ([]byte, error) { return buildWithPackages("testdata/snapshots") })

func loadModule(t testing.TB, wasm []byte, opts guest.Options) *guest.Plugin {
	t.Helper()
	opts.CacheDir, opts.Name = compiled.Dir(), "starts"
	p, err := guest.Load(t.Context(), wasm, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close(context.Background()) })
	return p
}

// loadStart loads the plugin whose top level does one of the starts of testdata/snapshots.
func loadStart(t *testing.T, start string, opts guest.Options) *guest.Plugin {
	t.Helper()
	wasm, err := startsModule()
	if err != nil {
		t.Fatal(err)
	}
	opts.Config, opts.Capabilities = map[string]string{"start": start, "own": opts.Config["own"]}, []guest.Capability{guest.SecretOf + "key"}
	return loadModule(t, wasm, opts)
}

func attemptOfType(t testing.TB, p *guest.Plugin, kind string) host.Result {
	unit := &model.Unit{ID: 1, Messages: []broker.Message{{Kind: broker.KindApp, Type: kind, Body: []byte(`{"id": "a", "email": "a@example.com", "cents": 1}`)}}}
	return p.Run(t.Context(), &host.Invocation{Queue: "q", Unit: unit, Attempt: 1, Now: time.Now})
}

var idInError = regexp.MustCompile(`<(.*)>`)

func failedID(t *testing.T, p *guest.Plugin) string {
	t.Helper()
	r := attemptOfType(t, p, "fail")
	found := idInError.FindStringSubmatch(r.Settlement.FailText)
	if found == nil {
		t.Fatalf("the attempt gave no id: %q, %v", r.Settlement.FailText, r.Fault)
	}
	return found[1]
}

func wantNoRepeat(t *testing.T, p *guest.Plugin, failures int) {
	t.Helper()
	seen := map[string]bool{}
	for i := range failures {
		for id := range strings.FieldsSeq(failedID(t, p)) {
			if seen[id] {
				t.Fatalf("failure %d repeats %s", i, id)
			}
			seen[id] = true
		}
	}
}

func TestRestoredInstancesRepeatNoID(t *testing.T) {
	t.Parallel()
	for start, failures := range map[string]int{
		"nothing": 1000, "Math.random later": 1000, "uuid later": 1000, "nanoid later": 1000, "ulid later": 1000, "a Map": 10, "deep calls": 10, "lodash": 10,
		"Date.now": 1000, "an hour after Date.now": 1000, "Date.now and a counter later": 1000, "hrtime later": 100,
		"counting from Date.now": 1, // a sum of the time and a counter can repeat
	} {
		t.Run(start, func(t *testing.T) {
			t.Parallel()
			p := loadStart(t, start, guest.Options{})
			if got := p.TakeSnapshot(); got != "" {
				t.Fatalf("the try says %q", got)
			}
			wantNoRepeat(t, p, failures)
			if p.Restores() == 0 {
				t.Error("no instance was restored")
			}
		})
	}
}

func TestStartsThatWouldRepeatAnIDGetNoSnapshot(t *testing.T) {
	t.Parallel()
	const random, clock = "draws random numbers", "derives a value from a clock"
	for start, c := range map[string]struct {
		says     string
		isUnique bool // without any snapshot
	}{
		"uuid": {random, true}, "uuid from a pool": {random, true}, "nanoid": {random, true}, "ulid": {random, true}, "cuid2": {random, true}, "bson": {random, true},
		"Math.random": {random, true}, "Math.random as text": {random, true}, "Math.random as a remainder": {random, false},
		"crypto": {random, true}, "crypto as a remainder": {random, false}, "a key": {random, true},
		"Date.now as text": {clock, false}, "Date as text": {clock, false}, "Date.now as a remainder": {clock, false}, "seconds as a remainder": {clock, false},
		"performance.now": {clock, false}, "performance.now as text": {clock, false}, "performance.now as a remainder": {clock, false},
		"timeOrigin": {clock, false}, "hrtime": {clock, false}, "hrtime as a remainder": {clock, false}, "readings in a millisecond": {clock, false},
		"two readings": {clock, false},
		"a metric":     {"records a metric", true}, "a timer": {"sets a timer", true}, "a sleep": {"sleeps", true}, "a file": {"writes a file", true}, "an open file": {"leaves one open", true},
	} {
		t.Run(start, func(t *testing.T) {
			t.Parallel()
			p := loadStart(t, start, guest.Options{})
			if got := p.TakeSnapshot(); !strings.Contains(got, c.says) {
				t.Errorf("the try says %q, want %q", got, c.says)
			}
			if c.isUnique {
				wantNoRepeat(t, p, *startsInARow)
			}
			if failedID(t, p); p.Restores() > 0 {
				t.Errorf("%d instances were restored", p.Restores())
			}
		})
	}
}

func TestConcurrentRestoresGetTheirOwnPresent(t *testing.T) {
	t.Parallel()
	p := loadStart(t, "Date.now", guest.Options{Instances: guest.PerAttempt})
	p.TakeSnapshot()
	var seen sync.Map
	var group sync.WaitGroup
	for range 50 {
		group.Go(func() {
			before := time.Now().UnixMilli()
			text := attemptOfType(t, p, "fail").Settlement.FailText
			started, _ := strconv.ParseInt(strings.Trim(idInError.FindString(text), "<>"), 10, 64)
			if _, repeats := seen.LoadOrStore(started, true); repeats || started < before || started > time.Now().UnixMilli() {
				t.Errorf("%q after %d; repeated: %t", text, before, repeats)
			}
		})
	}
	group.Wait()
}

func TestTrialStartsNeedRoomInTheBudget(t *testing.T) {
	t.Parallel()
	for budget, want := range map[int64]bool{256 << 20: false, 16 << 30: true} {
		p := loadStart(t, "large", guest.Options{Budget: guest.NewBudget(budget)})
		if says := p.TakeSnapshot(); p.HasSnapshot() != want {
			t.Errorf("with a budget of %d, the try says %q", budget, says)
		}
	}
}

func TestTheUptimeOfARestoredInstanceBeginsAtItsRestore(t *testing.T) {
	t.Parallel()
	p := loadStart(t, "timeOrigin later", guest.Options{})
	p.TakeSnapshot()
	for range 20 {
		before := time.Now().UnixMilli()
		origin, _ := strconv.ParseFloat(strings.Fields(failedID(t, p))[0], 64)
		if early := float64(before) - origin; early > 2 || p.Restores() == 0 { // Date.now is rounded down
			t.Fatalf("after %d restores, timeOrigin is %v ms before the attempt", p.Restores(), early)
		}
	}
}

func TestARestoredInstanceHasNothingOfAFailedAttempt(t *testing.T) {
	t.Parallel()
	p := loadStart(t, "a counter", guest.Options{})
	for round := range 30 { // memories are recycled among started and restored instances
		if round%10 == 3 {
			p.TakeSnapshot()
		} else if round%10 == 7 {
			p.ExpireSnapshot()
		}
		if got := failedID(t, p); got != "1 false false" {
			t.Fatalf("round %d sees %q", round, got)
		}
	}
	if p.Restores() == 0 {
		t.Error("no instance was restored")
	}
}

func TestASnapshotHasTheValuesOfItsOwnPlugin(t *testing.T) {
	t.Parallel()
	secrets := guest.NewSecrets(map[string]string{"key": "old"})
	one := loadStart(t, "values", guest.Options{Config: map[string]string{"own": "one"}, Secrets: secrets})
	two := loadStart(t, "values", guest.Options{Config: map[string]string{"own": "two"}, Secrets: guest.NewSecrets(map[string]string{"key": "other"})})
	want := func(p *guest.Plugin, values string) {
		t.Helper()
		before := p.Restores()
		redistest.Eventually(t, "restore", func() bool {
			if got := failedID(t, p); got != values {
				t.Fatalf("got %q, want %q", got, values)
			}
			return p.Restores() > before
		})
	}
	want(one, "one old")
	want(two, "two other")
	secrets.Replace(map[string]string{"key": "new"})
	want(one, "one new")
}

func TestWhoGetsNoSnapshot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		opts guest.Options
		kind string
	}{
		"a plugin that never fails": {guest.Options{}, "pass"},
		"a deterministic plugin":    {guest.Options{Deterministic: true}, "fail"},
		"a host without room":       {guest.Options{Budget: guest.NewBudget(guest.MinBudget)}, "fail"},
	} {
		p := loadStart(t, "nothing", c.opts)
		for range 50 {
			attemptOfType(t, p, c.kind)
		}
		if redistest.Eventually(t, "end of its work", func() bool { return p.Inspect().Busy == 0 }); p.HasSnapshot() {
			t.Errorf("%s has a snapshot", name)
		}
	}
}

func TestTheWarningSaysWhyThereIsNoSnapshot(t *testing.T) {
	t.Parallel()
	p := loadStart(t, "cuid2", guest.Options{})
	redistest.Eventually(t, "reason in the warning", func() bool {
		failedID(t, p)
		return strings.HasSuffix(p.Inspect().Warning, "It has no snapshot to restore them from, because its start draws random numbers.")
	})
}

// It counts the mappings of the process, so it is not parallel.
func TestASnapshotIsCountedAndFreed(t *testing.T) {
	budget := guest.NewBudget(16 << 30)
	loadStart(t, "nothing", guest.Options{}) // keeps the module's own mappings
	mapped := guest.Mappings()
	p := loadStart(t, "a counter", guest.Options{Budget: budget})
	for name, end := range map[string]func(){
		"a minute":        p.ExpireSnapshot,
		"memory pressure": func() { budget.Squeeze(p) },
		"idleness":        func() { p.CloseIdle(0) },
	} {
		if p.TakeSnapshot(); budget.Uncounted() < 3<<20 {
			t.Errorf("the budget counts only %d bytes", budget.Uncounted())
		}
		failedID(t, p)
		end()
		redistest.Eventually(t, "drop after "+name, func() bool { return !p.HasSnapshot() })
	}
	redistest.Eventually(t, "new snapshot", func() bool { failedID(t, p); return p.HasSnapshot() })
	if err := p.Close(t.Context()); err != nil || budget.Uncounted() != 0 || guest.Mappings() != mapped {
		t.Errorf("after Close, %d bytes are counted and %d mappings are left; error: %v", budget.Uncounted(), guest.Mappings()-mapped, err)
	}
}
