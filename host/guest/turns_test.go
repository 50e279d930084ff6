package guest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"parley/internal/model"
	"parley/internal/system/buildinfo"
)

// An attempt that loops shows how much work fits in a time limit.
func TestOtherPluginsTurnsCostAnAttemptNothing(t *testing.T) {
	module, limits := wat(t, "trouble"), Limits{Time: 40 * time.Millisecond}
	p := load(t, module, Options{Name: "quiet", Limits: limits})
	ctx, cancel := context.WithCancel(t.Context())
	var rivals sync.WaitGroup
	defer rivals.Wait()
	defer cancel()
	const rivalsPerProcessor = 8
	for i := range rivalsPerProcessor * allProcessors.most() {
		rival := load(t, module, Options{Name: fmt.Sprint("rival", i)})
		rivals.Go(func() { rival.Run(ctx, invocation(plain("l"))) })
	}
	for !allProcessors.contended() || int(busy.Load()) < rivalsPerProcessor*allProcessors.most() {
		yield()
	}
	result := attemptOf(t, p, "l")
	wantRollback(t, result, model.ReasonDeadlineExceeded, "40ms")
	if result.Elapsed < 3*limits.Time {
		t.Errorf("with a ninth of the turns, it was stopped after %v", result.Elapsed)
	}
}

func TestOnlyOtherPluginsTurnsExtendADeadline(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		for _, c := range []struct{ own, others, want int64 }{{10, 0, 0}, {0, 10, 100}, {10, 30, 75}} {
			all := occupied()
			first, granted := all.request(1), all.request(1)
			go func() {
				<-time.After(100)
				all.release(1, c.own)
				<-first
				all.release(2, c.others)
			}()
			if got := all.await(1, granted); got != c.want {
				t.Errorf("after turns of %d ns by its plugin and %d by others, %d of 100 ns do not count, want %d", c.own, c.others, got, c.want)
			}
		}
	})
}

func TestAnIdlePluginSavesUpNoTurns(t *testing.T) {
	all := occupied()
	for range 100 {
		all.request(1)
		all.release(1, processorShare)
	}
	if behind := all.shareOf(1).held - all.shareOf(2).held; behind > 2*processorShare {
		t.Errorf("a new plugin is owed %v", time.Duration(behind))
	}
}

func TestTheCacheIsKeyedByTheMetersVersion(t *testing.T) {
	dir := t.TempDir()
	p := load(t, wat(t, "trouble"), Options{CacheDir: dir})
	key := sha256.Sum256(fmt.Append(nil, buildinfo.Release, " ", meterOptions().CacheKey(), " ", canUseOutlines(), " ", p.Digest()))
	if _, err := os.Stat(filepath.Join(dir, fmt.Sprintf("%x", key))); err != nil {
		t.Errorf("a build with another meter would find this entry: %v", err)
	}
}
