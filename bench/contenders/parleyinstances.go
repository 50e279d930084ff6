package contenders

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"parley/bench/measure"
	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
)

// The workloads of the row instances.
const (
	ParleyInstanceGo = "parley-instance-go"
	ParleyInstanceTS = "parley-instance-ts"
	ParleyInstanceC  = "parley-instance-c"
)

// warmingCalls with warmingWebhook take a Go instance through several garbage collections, after which it stops growing.
const warmingCalls = 1000

var warmingWebhook = fmt.Appendf(nil, `{"action":%q,"repository":{"full_name":"a/b"}}`, strings.Repeat("x", 2000))

func parleyInstances(guests *Guests) []measure.Workload {
	work := func(name, plugin string, instances int) measure.Workload {
		return measure.Workload{
			Name: name, Kind: measure.HostMemory, Count: instances,
			Does: fmt.Sprintf("private memory of an instance of the plugin %s after %d messages of 2 KB", plugin, warmingCalls),
			Open: func(ctx context.Context, _ string) (measure.Side, error) {
				loaded, err := guests.load(ctx, plugin)
				return &warmInstances{plugin: loaded}, err
			},
		}
	}
	// It takes more of the small instances to stand out from the noise of this process's heap.
	return []measure.Workload{work(ParleyInstanceGo, guestTriage, 8), work(ParleyInstanceTS, "triage-ts", 8), work(ParleyInstanceC, guestTriageC, 16)}
}

// firstInstances are enough for a plugin to have all that its instances share, including the snapshot that repeated starts give it.
const firstInstances = 3

// warmInstances adds instances to a plugin that has firstInstances, so that what they share is not counted.
type warmInstances struct {
	plugin        *guest.Plugin
	added         int
	before, after int64
}

// Prepare implements measure.Side.
func (w *warmInstances) Prepare(ctx context.Context, n int) (err error) {
	w.added = n
	w.before, err = w.memoryWith(ctx, firstInstances)
	return err
}

// Run implements measure.Side.
func (w *warmInstances) Run(ctx context.Context) (err error) {
	w.after, err = w.memoryWith(ctx, firstInstances+w.added)
	return err
}

// memoryWith warms that many instances, and returns the private memory of this process.
func (w *warmInstances) memoryWith(ctx context.Context, instances int) (int64, error) {
	for range warmingCalls {
		var attempts errgroup.Group
		var all sync.WaitGroup
		all.Add(instances)
		for range instances {
			attempts.Go(func() error { return w.attempt(ctx, sendBarrier{sync.OnceFunc(all.Done), &all}) })
		}
		if err := attempts.Wait(); err != nil {
			return 0, err
		}
	}
	return privateMemory()
}

func (w *warmInstances) attempt(ctx context.Context, barrier sendBarrier) error {
	defer barrier.arrive() // also if it fails before its send
	unit := &model.Unit{ID: 1, Messages: []broker.Message{{Kind: broker.KindApp, Type: triageType, Body: warmingWebhook}}}
	result := w.plugin.Run(ctx, &host.Invocation{Queue: parleySource, Unit: unit, Attempt: 1, Now: time.Now, Effects: barrier})
	if result.Settlement.Verdict != model.VerdictCommit {
		return fmt.Errorf("an attempt did not commit: %+v", result.Settlement)
	}
	return nil
}

// Verify implements measure.Side.
func (w *warmInstances) Verify(context.Context) error {
	if idle := w.plugin.Idle(); idle != firstInstances+w.added {
		return fmt.Errorf("the plugin has %d instances, want %d", idle, firstInstances+w.added)
	}
	return nil
}

// ResidentBytes implements measure.Resident.
func (w *warmInstances) ResidentBytes() int64 { return w.after - w.before }

// Close implements measure.Side.
func (w *warmInstances) Close() error { return w.plugin.Close(context.Background()) }

// sendBarrier makes attempts wait for one another at their send, so that each has its own instance.
type sendBarrier struct {
	arrive func()
	all    *sync.WaitGroup
}

// NewHandle implements host.EffectChecker.
func (sendBarrier) NewHandle(string) (string, error) { return "", broker.ErrNotAvailable }

// CheckEffect implements host.EffectChecker.
func (b sendBarrier) CheckEffect(context.Context, *model.Unit, *model.Effect) error {
	b.arrive()
	b.all.Wait()
	return nil
}

func privateMemory() (int64, error) {
	runtime.GC() // pools and objects with finalizers need two collections
	debug.FreeOSMemory()
	statm, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0, err
	}
	var size, resident, shared int64
	_, err = fmt.Sscan(string(statm), &size, &resident, &shared)
	return (resident - shared) * int64(os.Getpagesize()), err
}
