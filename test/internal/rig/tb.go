// Package rig runs hosts and test servers outside of go test, for the chaos scenarios and the swarm test.
package rig

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"
)

// failure is the panic of Fatal.
type failure struct{ text string }

func (f failure) Error() string { return f.text }

// Catch runs f, and returns what it passed to the Fatal of a TB.
func Catch(f func()) (err error) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case failure:
			err = cause
		default:
			panic(cause)
		}
	}()
	f()
	return nil
}

// TB lets the helpers of tests start and stop servers outside of a test. The methods that they do not use are those of a nil testing.TB.
type TB struct {
	testing.TB
	Ctx context.Context
	Dir string // of temporary folders, which then outlast End; "": the system's

	mu       sync.Mutex // guards cleanups
	cleanups []func()
}

// Helper does nothing.
func (t *TB) Helper() {}

// Logf does nothing.
func (t *TB) Logf(string, ...any) {}

// Failed is false. Helpers ask only to decide on Logf.
func (t *TB) Failed() bool { return false }

// Name is the same for every TB.
func (t *TB) Name() string { return "chaos" }

// Context returns Ctx.
func (t *TB) Context() context.Context { return t.Ctx }

// Fatal panics; see Catch.
func (t *TB) Fatal(a ...any) { panic(failure{fmt.Sprint(a...)}) }

// Fatalf panics; see Catch.
func (t *TB) Fatalf(format string, a ...any) { panic(failure{fmt.Sprintf(format, a...)}) }

// Cleanup registers f for End.
func (t *TB) Cleanup(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cleanups = append(t.cleanups, f)
}

// TempDir creates a folder.
func (t *TB) TempDir() string {
	dir, err := os.MkdirTemp(t.Dir, "parley-chaos-")
	if err != nil {
		t.Fatal(err)
	}
	if t.Dir == "" {
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
	}
	return dir
}

// End runs the cleanups, the last first. No other goroutine may use t any more.
func (t *TB) End() {
	for len(t.cleanups) > 0 {
		f := t.cleanups[len(t.cleanups)-1]
		t.cleanups = t.cleanups[:len(t.cleanups)-1]
		f()
	}
}
