package test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

var writingJob = api.JobRef{Queue: "in", ID: "a"}

// startWritingJob defines its queue with those settings. Without a handler, the test receives the job.
func startWritingJob(t testing.TB, c *parley.Client, settings string, h parley.Handler) {
	config := "queues: [{name: idle}, {name: in, retry: {initial: 1ms, max: 1ms}, " + settings + "}]"
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: config})
	if s.HandleFunc("idle", work); h != nil {
		s.Handle("in", h)
	}
	check(s.Start(t.Context()))
	t.Cleanup(func() { check(s.Shutdown(context.Background())) })
	must(inclient.Store(c).Send(t.Context(), "in", broker.Outgoing{MessageID: "a"}))
}

func wantOutput(t *testing.T, c *parley.Client, after, want string) {
	t.Helper()
	var got strings.Builder
	for event, err := range c.FollowJobOutput(t.Context(), writingJob, after) {
		check(err)
		if event.Type != broker.OutputChunk {
			fmt.Fprintf(&got, "<%s %d%s%s%s>", event.Type, event.Attempt, event.Step, event.Reason, event.Status)
		} else if event.Base64 != nil {
			fmt.Fprintf(&got, "%x", event.Base64)
		} else {
			got.WriteString(strings.Trim(event.Text, "."))
		}
	}
	if got.String() != want {
		t.Errorf("the output is\n%s, want\n%s", &got, want)
	}
}

// outputWorker holds writingJob by a lock token.
type outputWorker struct {
	c     *parley.Client
	token string
}

func lockWritingJob(t *testing.T, c *parley.Client) outputWorker {
	return outputWorker{c, must(inclient.Store(c).Receive(t.Context(), "in", model.ReceiveOptions{Max: 1, Wait: time.Minute}))[0].Token}
}

func (w outputWorker) write(sequence int64, chunk string) error {
	_, err := w.c.AppendJobOutput(context.Background(), "in", w.token, broker.JobAppend{Sequence: sequence, Chunk: []byte(chunk)})
	return err
}

func (w outputWorker) settle(action api.Action) {
	must(w.c.Settle(context.Background(), api.SettleRequest{Path: "in", LockToken: w.token, Settlement: api.Settlement{Action: action}}))
}

func TestOutputMarksTheAttemptsOfSteps(t *testing.T) {
	t.Parallel()
	embedded := must(parley.OpenEmbedded(t.Context(), parley.Options{}))
	t.Cleanup(func() { _ = embedded.Close() })
	for _, c := range []*parley.Client{openOwnRedis(t), embedded} {
		startWritingJob(t, c, "jobs: {}", parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
			for _, name := range []string{"ask", "flaky", "ask"} {
				if _, err := flow.Step(w, name, func(step *flow.Context) (any, error) {
					m := parley.MessageOf(step)
					if check(m.Output([]byte("text"))); name == "flaky" && m.Attempt == 1 {
						return nil, errors.New("busy")
					}
					return nil, m.Output([]byte("!"))
				}); err != nil {
					return nil, err
				}
			}
			return nil, nil
		}))
		wantOutput(t, c, "", "<attempt 1ask>text!<attempt 2flaky>text<discard 2><attempt 3flaky>text!<attempt 4ask>text!<end 0completed>")
	}
}

func TestOutputOfALostLockIsDiscardedEvenIfTheRetryWritesNothing(t *testing.T) {
	t.Parallel()
	c := openOwnRedis(t)
	startWritingJob(t, c, "jobs: {}, lock_duration: 2s", nil)
	crashed := lockWritingJob(t, c)
	check(crashed.write(1, "half"))
	next := lockWritingJob(t, c)
	if err := crashed.write(2, "late"); !errors.Is(err, broker.ErrLockLost) {
		t.Errorf("without the lock: %v", err)
	}
	next.settle(api.ActionComplete)
	wantOutput(t, c, "", "<attempt 1>half<discard 1><end 0completed>")
}

func TestOutputSurvivesRepeatsAndSplitCharacters(t *testing.T) {
	t.Parallel()
	c := openOwnRedis(t)
	startWritingJob(t, c, "jobs: {}", nil)
	w := lockWritingJob(t, c)
	for i, b := range []byte("é📄\xe2") {
		check(w.write(int64(i+1), string([]byte{b})))
		check(w.write(int64(i+1), string([]byte{b})))
	}
	if err := w.write(7, "other"); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("another chunk with the same sequence: %v", err)
	}
	w.settle(api.ActionComplete)
	wantOutput(t, c, "", "<attempt 1>é📄e2<end 0completed>")
	events := must(c.JobOutput(t.Context(), api.JobOutputRequest{JobRef: writingJob})).Events
	must(inclient.Store(c).Send(t.Context(), "in", broker.Outgoing{MessageID: "a"}))
	wantOutput(t, c, events[1].Position, "📄e2<end 0completed>")
}

func TestOutputTellsOfLostWrites(t *testing.T) {
	t.Parallel()
	ctx, redis := t.Context(), redistest.Start(t)
	c, rdb := openAt(t, redis.URL()), redis.Client(t)
	startWritingJob(t, c, "jobs: {}", nil)
	w, record := lockWritingJob(t, c), "{"+c.Namespace()+"/in}:job:1"
	check(w.write(1, "kept"))
	snapshot := must(rdb.Dump(ctx, record).Result())
	check(w.write(2, "lost"))
	seen := must(c.JobOutput(ctx, api.JobOutputRequest{JobRef: writingJob}))
	check(rdb.RestoreReplace(ctx, record, 0, snapshot).Err())
	check(w.write(3, "after the gap"))
	w.settle(api.ActionComplete)
	wantOutput(t, c, seen.Position, "<reset 0><attempt 1>kept<truncated 1lost><end 0completed>")
	wantOutput(t, c, seen.Events[1].Position, "<truncated 1lost><end 0completed>")
}

func TestOutputOnAFullRedisIsTruncated(t *testing.T) {
	t.Parallel()
	redis := redistest.Start(t)
	c := openAt(t, redis.URL())
	startWritingJob(t, c, "jobs: {}", nil)
	w := lockWritingJob(t, c)
	check(redis.Client(t).ConfigSet(t.Context(), "maxmemory", "1").Err())
	check(w.write(1, "text"))
	w.settle(api.ActionComplete)
	wantOutput(t, c, "", "<attempt 1><truncated 1memory><end 0completed>")
}

func TestOutputIsCapped(t *testing.T) {
	t.Parallel()
	c := openOwnRedis(t)
	startWritingJob(t, c, "jobs: {}", nil)
	for d, err := range c.Messages(t.Context(), "in") {
		check(err)
		check(d.Output([]byte("first" + strings.Repeat(".", model.MaxJobOutput))))
		check(d.Output([]byte("last")))
		check(d.Complete(t.Context()))
		break
	}
	wantOutput(t, c, "", "<attempt 1>first<truncated 1limit><end 0completed>")
}

func TestFailedAttemptsDoNotUseUpTheOutput(t *testing.T) {
	t.Parallel()
	wantOutputAfterFullAttempts(t, 2, "<attempt 3>whole")
}

func TestDiscardedOutputIsCappedToo(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	wantOutputAfterFullAttempts(t, 11, "<attempt 12><truncated 12limit>")
}

func wantOutputAfterFullAttempts(t *testing.T, failures int, lastAttempt string) {
	c := openOwnRedis(t)
	startWritingJob(t, c, "jobs: {}, max_delivery_count: 20", nil)
	const chunksToTheLimit = model.MaxJobOutput / model.MaxJobOutputChunk
	attempt := func(chunks int64, end api.Action) {
		w := lockWritingJob(t, c)
		for n := range chunks {
			check(w.write(n+1, strings.Repeat(".", model.MaxJobOutputChunk)))
		}
		check(w.write(chunks+1, "whole"))
		w.settle(end)
	}
	var want string
	for n := range failures {
		attempt(chunksToTheLimit, api.ActionAbandon)
		want += fmt.Sprintf("<attempt %[1]d><truncated %[1]dlimit><discard %[1]d>", n+1)
	}
	attempt(chunksToTheLimit-1, api.ActionComplete)
	wantOutput(t, c, "", want+lastAttempt+"<end 0completed>")
}

func TestOutputCountsTowardsMaxSizeAndGoesWithItsJob(t *testing.T) {
	t.Parallel()
	ctx, redis := t.Context(), redistest.Start(t)
	c, rdb := openAt(t, redis.URL()), redis.Client(t)
	startWritingJob(t, c, "jobs: {}, max_size: 300KiB, max_message_size: 256KiB", nil)
	w, large := lockWritingJob(t, c), strings.Repeat(".", 200<<10)
	check(w.write(1, large))
	check(w.write(2, large))
	if _, err := inclient.Store(c).Send(ctx, "in", broker.Outgoing{Body: []byte(large)}); !errors.Is(err, broker.ErrQuota) {
		t.Errorf("a start beside the output: %v", err)
	}
	w.settle(api.ActionComplete)
	wantOutput(t, c, "", "<attempt 1><truncated 1quota><end 0completed>")
	must(inclient.Store(c).Send(ctx, "in", broker.Outgoing{Body: []byte(large)}))
	redistest.Eventually(t, "the job is evicted to make room", func() bool {
		return len(rdb.Keys(ctx, "*:job:1*").Val())+len(rdb.Keys(ctx, "*:jobs:signals").Val()) == 0
	})
}

// BenchmarkJobOutputLatency times chunks from a handler to a client. Each follows the last at once, so it waits out the whole batch interval.
func BenchmarkJobOutputLatency(b *testing.B) {
	c, sent := openAt(b, redistest.Start(b).URL()), make(chan time.Time)
	startWritingJob(b, c, "jobs: {}", parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
		for range b.N {
			now := time.Now()
			check(m.Output([]byte("token")))
			sent <- now
		}
		return nil
	}))
	var delays []float64
	for event, err := range c.FollowJobOutput(b.Context(), writingJob, "") {
		if check(err); event.Type == broker.OutputChunk {
			delays = append(delays, time.Since(<-sent).Seconds()*1000)
		}
	}
	slices.Sort(delays)
	b.ReportMetric(delays[len(delays)/2], "p50-ms")
	b.ReportMetric(delays[len(delays)*99/100], "p99-ms")
}
