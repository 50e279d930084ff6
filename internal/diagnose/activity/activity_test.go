package activity

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// memoryStore is a Store that can fail or hang. Tests use it only while the recorder's goroutine is blocked.
type memoryStore struct {
	Store
	trouble func(context.Context) error // nil: none
	logs    map[string][]model.ActivityEntry
	points  map[string]model.PluginPoint

	usage      model.PluginUsage // of all plugins
	lastBatch  int64
	losesReply atomic.Bool // of AddUsage
}

func (s *memoryStore) check(ctx context.Context) error {
	if s.trouble == nil {
		return nil
	}
	return s.trouble(ctx)
}

func (s *memoryStore) Now(context.Context) (time.Time, error) { return time.Now(), nil }

func (s *memoryStore) Append(ctx context.Context, logName string, _ int64, entries []model.ActivityEntry) (int, error) {
	if err := s.check(ctx); err != nil {
		return 0, err
	}
	s.logs[logName] = append(s.logs[logName], entries...)
	return len(entries), nil
}

func (s *memoryStore) PutPoints(ctx context.Context, _, writer string, points []model.PluginPoint) error {
	if err := s.check(ctx); err != nil {
		return err
	}
	for _, p := range points {
		s.points[fmt.Sprint(writer, p.Resolution, p.Start.Unix())] = p
	}
	return nil
}

func (s *memoryStore) Points(_ context.Context, _ string, r model.HistoryResolution, start time.Time) (points []model.PluginPoint, _ error) {
	for _, p := range s.points {
		if p.Resolution == r && !p.Start.Before(start) {
			points = append(points, p)
		}
	}
	return points, nil
}

func start(t *testing.T) (*memoryStore, host.Recorder) {
	s := &memoryStore{logs: map[string][]model.ActivityEntry{}, points: map[string]model.PluginPoint{}}
	r := Start(Options{Store: s, Storage: DefaultStorage, Redact: strings.NewReplacer("hunter2", "***").Replace, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() { r.Close(context.Background()) })
	return s, r.Plugin("p", "q")
}

func (s *memoryStore) detail(t *testing.T, resolution int) api.PluginDetail {
	time.Sleep(statsInterval + time.Second)
	synctest.Wait()
	h, err := ReadHistory(t.Context(), s, "p", model.HistoryResolutions()[resolution], func(string) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	return h.Detail(nil)
}

func invocation(digest string, attempt int) *host.Invocation {
	return &host.Invocation{Queue: "q", Digest: digest, Attempt: attempt, Unit: &model.Unit{Messages: []broker.Message{{MessageID: "m"}}}}
}

func ended(verdict model.Verdict, took time.Duration) *host.Result {
	return &host.Result{Settlement: model.Settlement{Verdict: verdict}, Elapsed: took}
}

func TestPercentilesAreNearTheExactOnes(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for _, typical := range []time.Duration{time.Microsecond, time.Millisecond, time.Second, 10 * time.Minute} {
		v, all := Version{Durations: map[int]int64{}}, make([]time.Duration, 1000)
		for i := range all {
			all[i] = time.Duration(float64(typical) * math.Exp(random.NormFloat64()))
			v.Durations[bucketOf(all[i])]++
		}
		slices.Sort(all)
		for share, exact := range map[float64]time.Duration{0.5: all[499], 0.95: all[949], 0.99: all[989]} {
			if got := v.Durations.percentile(share); (got - exact).Abs() > exact*7/100 {
				t.Errorf("percentile %v: got %v, want %v", share, got, exact)
			}
		}
	}
}

func TestHistoryIsByVersionAndTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, p := start(t)
		for range 30 {
			p.Ended(invocation("old", 1), ended(model.VerdictCommit, time.Millisecond))
		}
		time.Sleep(time.Minute)
		p.Ended(invocation("new", 1), ended(model.VerdictRollback, time.Second))
		p.Ended(invocation("new", 1), ended(model.VerdictRelease, time.Hour))
		d := s.detail(t, 0)
		latest, older := d.Versions[0], d.Versions[1]
		if latest.SHA256 != "new" || latest.Points[59].FailureRate() != 1 || latest.Total.Attempts != 1 || older.Points[55].PerSecond != 2 || older.Points[59].Attempts != 0 {
			t.Errorf("got %+v", d.Versions)
		}
		if day := s.detail(t, 2).Total; day.Attempts != 31 || day.P95 > 0.0011 || day.P99 < 0.9 {
			t.Errorf("the day: got %+v", day)
		}
	})
}

func TestAnOutageDelaysNoAttemptAndItsDropsAreCounted(t *testing.T) {
	t.Parallel()
	for name, trouble := range map[string]func(context.Context) error{
		"full":    func(context.Context) error { return errors.New("OOM") },
		"stalled": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		synctest.Test(t, func(t *testing.T) {
			s, p := start(t)
			until := time.Now().Add(30 * time.Second)
			s.trouble = func(ctx context.Context) error {
				if time.Now().Before(until) {
					return trouble(ctx)
				}
				return nil
			}
			const attempts = 1000
			for range attempts {
				before := time.Now()
				p.Logged(invocation("v", 1), model.LogLine{Text: strings.Repeat("x", 4000)})
				p.Ended(invocation("v", 1), ended(model.VerdictRollback, 1))
				if time.Since(before) > 0 {
					t.Fatalf("%s: an attempt waited", name)
				}
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(time.Minute)
			d := s.detail(t, 0)
			var notice api.PluginLogLine
			_ = json.Unmarshal(s.logs["log/p"][0].Data, &notice)
			if d.Total.Failed != attempts || d.DroppedFailures != attempts || d.DroppedLines != 2*attempts || notice.Dropped != d.DroppedLines {
				t.Errorf("%s: got %+v, %d failures and %d lines dropped, and %+v", name, d.Total, d.DroppedFailures, d.DroppedLines, notice)
			}
		})
	}
}

func TestAFloodOfRetriesLeavesRoomForNewMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, p := start(t)
		const retries = 50_000
		for range retries {
			p.Ended(invocation("v", 2), ended(model.VerdictRollback, 1))
		}
		res := ended(model.VerdictRollback, 1)
		res.Logs = append([]model.LogLine{{Stream: "log", Text: "Error: hunter2\n at line 9"}}, slices.Repeat([]model.LogLine{{Stream: "stdout", Text: "noise"}}, 1000)...)
		p.Ended(invocation("v", 1), res)
		d, kept := s.detail(t, 0), s.logs["failures/q"]
		var last api.PluginFailure
		_ = json.Unmarshal(kept[len(kept)-1].Data, &last)
		if last.Attempt != 1 || last.Output[0].Text != "Error: ***\n at line 9" || !last.Truncated || len(kept) > 1000 || int(d.DroppedFailures)+len(kept) != retries+1 {
			t.Errorf("%d kept, %d dropped, the last is %+v", len(kept), d.DroppedFailures, last)
		}
	})
}

func TestDestinationsAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, p := start(t)
		res := ended(model.VerdictCommit, 1)
		for i := range 100 {
			res.Calls = append(res.Calls, model.HTTPCall{Scheme: "https", Host: fmt.Sprintf("c%d.test", i), Port: 443, Status: 200})
		}
		p.Ended(invocation("v", 1), res)
		all, calls := s.detail(t, 0).Destinations, int64(0)
		for _, d := range all {
			calls += d.Calls
		}
		if len(all) != maxDestinations+1 || calls != 100 || all[0].Destination != otherDestination || all[1].Destination != "https://c0.test" {
			t.Errorf("got %+v", all)
		}
	})
}
