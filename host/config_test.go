package host

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/model"
)

func TestConfigNamesEveryProblem(t *testing.T) {
	_, err := New(Config{Plugins: []PluginConfig{
		{Name: "a", Queue: "q"},
		{Name: "b", Queue: "q", Runner: &fakeRunner{}, MaxReaders: 40_000},
		{Name: "c", Queue: "r", Runner: &fakeRunner{}, Top: -1},
	}})
	if !errors.Is(err, errConfig) {
		t.Fatalf("got %v, want ErrConfig", err)
	}
	for _, want := range []string{
		"the readers are missing", "the waker is missing", `plugin "a": the runner is missing`, `plugin "b": max readers 40000`,
		`plugin "b": plugin "a" is activated on queue "q" already`, `plugin "c": top -1`,
	} {
		if !containsLine(err.Error(), want) {
			t.Errorf("the error does not say %q:\n%v", want, err)
		}
	}
}

func containsLine(text, part string) bool {
	return slices.ContainsFunc(strings.Split(text, "\n"), func(l string) bool { return strings.HasPrefix(l, part) })
}

func TestALeaseOutsideItsRangeIsRefused(t *testing.T) {
	if _, err := New(Config{Readers: newFakeBroker(), Waker: newFakeBroker(), Lease: 10 * time.Minute}); err != nil {
		t.Errorf("a long lease: %v", err)
	}
	for _, lease := range []time.Duration{-1, time.Millisecond, model.MinLease - 1} {
		_, err := New(Config{Readers: newFakeBroker(), Waker: newFakeBroker(), Lease: lease})
		if !errors.Is(err, errConfig) || !strings.Contains(err.Error(), "at least 1s") {
			t.Errorf("%v: got %v", lease, err)
		}
	}
}
