package test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/internal/workflow"
	"parley/sdk/flow"
)

const (
	// fanOutHostVariable makes the test binary a host of fanOutConfig. It has the URL of Redis.
	fanOutHostVariable = "PARLEY_TEST_FAN_OUT_HOST"

	fanOutConfig = "{host: {lease: 2s}, queues: [{name: in, max_size: 1MiB, on_full_target: wait, retry: {initial: 0s}}, {name: out, max_size: 1MiB}]}"
)

// fanOut sends rows of size bytes to out. Each begins with its number in the session.
func fanOut(rows, size int) func(context.Context, *parley.Message) error {
	return func(_ context.Context, m *parley.Message) error {
		place, _ := strconv.Atoi(string(m.Body))
		for i := range rows {
			body := make([]byte, size)
			copy(body, fmt.Sprint(place*rows+i, " "))
			if err := m.Send("out", parley.Outgoing{SessionID: m.SessionID, Body: body}); err != nil {
				return err
			}
		}
		return nil
	}
}

func runFanOutHost(url string) {
	s := parley.NewServer(must(parley.Open(ctx, parley.Options{URL: url})), parley.ServerOptions{Logger: quiet, Config: fanOutConfig})
	s.HandleFunc("in", fanOut(20, 10_000))
	check(s.Run(ctx))
}

func startFanOutHost(t *testing.T, url string) (kill func()) {
	host := exec.CommandContext(t.Context(), must(os.Executable()))
	host.Env, host.Stderr = append(os.Environ(), fanOutHostVariable+"="+url), os.Stderr
	check(host.Start())
	kill = func() { _, _ = host.Process.Kill(), host.Wait() }
	t.Cleanup(kill)
	return kill
}

// consumeSome completes up to most messages of a queue, and returns them.
func consumeSome(c *parley.Client, queue string, most int) (messages []broker.Message) {
	var settlements []model.TokenSettlement
	for _, d := range must(inclient.Store(c).Receive(ctx, queue, model.ReceiveOptions{Max: most, Top: most, Wait: 100 * time.Millisecond})) {
		messages = append(messages, d.Unit.Messages[0])
		settlements = append(settlements, model.TokenSettlement{Token: d.Token, Settlement: model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit}})
	}
	if len(settlements) > 0 {
		must(inclient.Store(c).SettleMany(ctx, queue, settlements))
	}
	return messages
}

func awaitHold(t *testing.T, c *parley.Client, queue, reason, target string) (q api.Queue) {
	t.Helper()
	defer func() { t.Logf("%s has %+v, and the holds %v", queue, q.Counts, q.Info.Holds) }()
	redistest.Eventually(t, fmt.Sprint(queue, " to be held back by ", reason, " for ", target), func() bool {
		q = must(admin.New(c).Queue(t.Context(), queue))
		return q.HeldBack != nil && q.HeldBack.Limit == reason && q.HeldBack.Target == target && q.Counts.Locked == 0
	})
	return q
}

func hasIncident(q api.Queue, title string) bool {
	return slices.ContainsFunc(q.Incidents, func(i api.Incident) bool { return i.Title == title })
}

func TestAFanOutOfTenTimesRedisArrivesWholeThroughAKill(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const sessions, perSession, rows, memory = 10, 63, 20, "12mb" // 126 MB
	for name, start := range map[string]func(*testing.T) string{
		"one server": func(t *testing.T) string { return redistest.Start(t, redistest.MaxMemory(memory)).URL() },
		"cluster": func(t *testing.T) string {
			tier.Matrix(t)
			return clusterURL(redistest.StartCluster(t, redistest.MaxMemory(memory)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			url := start(t)
			openSmallRedis(t, url, "[{name: in}]")
			c := openAt(t, url)
			for i := range sessions * perSession {
				must(inclient.Store(c).Send(ctx, "in", broker.Outgoing{SessionID: fmt.Sprint(i % sessions), Body: fmt.Append(nil, i/sessions)}))
			}
			kill := startFanOutHost(t, url)
			if q := awaitHold(t, c, "in", "full_target", "out"); !hasIncident(q, "in is held back for out") || len(q.Incidents) != 1 {
				t.Errorf("the incidents are %+v", q.Incidents)
			}
			next, isKilled := map[string]int{}, false
			for total := 0; total < sessions*perSession*rows; {
				var got []broker.Message
				redistest.Eventually(t, "more rows", func() bool { got = consumeSome(c, "out", 50); return len(got) > 0 })
				for _, m := range got {
					if number, _, _ := strings.Cut(string(m.Body[:10]), " "); number != fmt.Sprint(next[m.SessionID]) {
						t.Fatalf("session %s has row %s in the place of %d", m.SessionID, number, next[m.SessionID])
					}
					next[m.SessionID]++
				}
				if total += len(got); total > sessions*perSession*rows/2 && !isKilled {
					kill()
					startFanOutHost(t, url)
					isKilled = true
				}
			}
			redistest.Eventually(t, "nothing to be left", func() bool {
				return must(inclient.Store(c).Queue(ctx, "in")).Counts.Total+must(inclient.Store(c).Queue(ctx, "out")).Counts.Total == 0
			})
		})
	}
}

func TestAFanOutWithDefaultSettingsStopsAtItsMaxSize(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := openAt(t, redistest.Start(t, redistest.MaxMemory("32mb")).URL())
	const queues = "[{name: in, max_size: 1MiB}, {name: out, max_size: 1MiB}, {name: other}]"
	openSmallRedis(t, inclient.Store(c).URL(), queues)
	must(inclient.Store(c).Send(ctx, "in", make([]broker.Outgoing, 500)...))
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: "queues: " + queues})
	s.HandleFunc("in", fanOut(100, 2000), parley.Concurrency(4))
	startServer(t, s)
	before := awaitHold(t, c, "in", "transfer_dead_letters", "out")
	for consumed := 0; consumed < 3000; {
		redistest.Eventually(t, "more rows", func() bool { n := len(consumeSome(c, "out", 50)); consumed += n; return n > 0 })
	}
	if after := must(inclient.Store(c).Queue(ctx, "in")); after.Counts.TransferDeadLetter != before.Counts.TransferDeadLetter {
		t.Errorf("the transfer dead letters have grown from %d to %d", before.Counts.TransferDeadLetter, after.Counts.TransferDeadLetter)
	}
	must(inclient.Store(c).Send(ctx, "other", broker.Outgoing{}))
}

func TestAHandlerThatFeedsItselfStopsWhenRedisIsFull(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := openAt(t, redistest.Start(t, redistest.MaxMemory("10mb")).URL())
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: "queues: [{name: out}, {name: other}]"})
	s.HandleFunc("out", fanOut(2, 5000))
	startServer(t, s)
	must(inclient.Store(c).Send(ctx, "other", make([]broker.Outgoing, 10)...))
	must(inclient.Store(c).Send(ctx, "out", broker.Outgoing{}))
	if q := awaitHold(t, c, "out", "redis_full", "out"); q.Bytes > 10<<20 || !hasIncident(q, "out is held back for out") {
		t.Errorf("it has %d bytes, and the incidents %+v", q.Bytes, q.Incidents)
	}
	if drained := consumeSome(c, "other", 10); len(drained) != 10 {
		t.Errorf("another queue has delivered %d of 10 messages", len(drained))
	}
}

func TestACycleOfFullQueuesIsNamedAndEndsWithMoreRoom(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := openAt(t, redistest.StartEmbedded(t).URL())
	const queues = "[{name: a, max_size: %d, max_message_size: 100, on_full_target: wait}, {name: b, max_size: 200, max_message_size: 100, on_full_target: wait}]"
	openSmallRedis(t, inclient.Store(c).URL(), fmt.Sprintf(queues, 200))
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: "queues: " + fmt.Sprintf(queues, 200)})
	for from, to := range map[string]string{"a": "b", "b": "a"} {
		s.HandleFunc(from, func(_ context.Context, m *parley.Message) error {
			for i := 0; i < 3 && m.Body[0] < 3; i++ {
				if err := m.Send(to, parley.Outgoing{Body: slices.Repeat([]byte{m.Body[0] + 1}, 100)}); err != nil {
					return err
				}
			}
			return nil
		})
		must(inclient.Store(c).Send(ctx, from, broker.Outgoing{Body: make([]byte, 100)}, broker.Outgoing{Body: make([]byte, 100)}))
	}
	startServer(t, s)
	redistest.Eventually(t, "the cycle to be named", func() bool {
		b := must(admin.New(c).Queue(ctx, "b"))
		return hasIncident(b, "Queues wait for each other: a → b → a") && b.HeldBack != nil && strings.Contains(b.HeldBack.Detail, "a → b → a; raise the max_size")
	})
	openSmallRedis(t, inclient.Store(c).URL(), fmt.Sprintf(queues, 100_000))
	redistest.Eventually(t, "both to drain", func() bool {
		return must(inclient.Store(c).Queue(ctx, "a")).Counts.Total+must(inclient.Store(c).Queue(ctx, "b")).Counts.Total == 0
	})
}

func TestAWorkflowsStepsAreHeldBack(t *testing.T) {
	t.Parallel()
	const steps = 12
	for kind, run := range map[string]func(*testing.T, *parley.Server, *parley.Client){
		"native": func(t *testing.T, s *parley.Server, _ *parley.Client) {
			s.Handle("in", parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
				for range steps {
					if _, err := flow.Step(w, "send", func(s *flow.Context) (any, error) {
						return nil, parley.MessageOf(s).Send("out", parley.Outgoing{Body: make([]byte, 100)})
					}); err != nil {
						return nil, err
					}
				}
				return nil, nil
			}))
			startServer(t, s)
		},
		"worker": func(t *testing.T, s *parley.Server, c *parley.Client) {
			startServer(t, s)
			done := make(chan struct{})
			t.Cleanup(func() { <-done })
			go func() {
				defer close(done)
				runSendingWorker(t, inclient.Of(c).WorkflowTasks(), steps)
			}()
		},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c := openOwnRedis(t)
			run(t, parley.NewServer(c, parley.ServerOptions{
				Logger: quiet, Config: "queues: [{name: in, jobs: {}, on_full_target: wait}, {name: out, max_size: 200, max_message_size: 200}]",
			}), c)
			job := must(c.StartJob(ctx, "in", api.Outgoing{}))
			if q := awaitHold(t, c, "in", "full_target", "out"); q.Counts.Transmission > 2 || q.Counts.Ready != 1 {
				t.Errorf("the workflow has gone on: %+v", q.Counts)
			}
			for consumed := 0; consumed < steps; {
				redistest.Eventually(t, "more rows", func() bool { n := len(consumeSome(c, "out", 2)); consumed += n; return n > 0 })
			}
			awaitStatus(t, c, job.JobRef, broker.JobCompleted)
		})
	}
}

// runSendingWorker acts as the Node or Python worker of one workflow, each of whose steps sends 100 bytes to out.
func runSendingWorker(t *testing.T, host *workflow.Dispatcher, steps int) {
	send := workflow.TaskEffect{Kind: "send", Queue: "out", Message: must(json.Marshal(map[string]string{"body": strings.Repeat("x", 100)}))}
	callAfter := func(step int) []workflow.TaskCall {
		if step == steps {
			return []workflow.TaskCall{{Kind: "return"}}
		}
		return []workflow.TaskCall{{Kind: "step", Name: "send"}}
	}
	for isFirst := true; t.Context().Err() == nil; {
		tasks, _, _ := host.Receive(t.Context(), "in", "", 1, 1, time.Minute)
		for _, task := range tasks {
			for token := task.LockToken; !task.Done; isFirst = false {
				reply := workflow.TaskReply{Stamp: task.Stamp}
				if isFirst {
					reply.Calls = callAfter(0)
				} else if len(task.Steps) > 0 {
					step := task.Steps[0].Call
					reply.Result, reply.Calls = &workflow.TaskResult{Call: step, Attempt: 1, Fed: true, Effects: []workflow.TaskEffect{send}}, callAfter(step)
				}
				task = must(host.Reply(ctx, "in", token, &reply, func(string) error { return nil }))
			}
		}
	}
}
