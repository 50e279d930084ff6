package test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

// smallRedis is a namespace without hosts, whose clock the test moves.
type smallRedis struct {
	*testing.T
	*redisbroker.Broker
	ahead *atomic.Int64
}

func openSmallRedis(t *testing.T, url, queues string) smallRedis {
	start, ahead := time.Now(), &atomic.Int64{}
	b := must(redisbroker.Open(t.Context(), redisbroker.Options{URL: url, Now: func() int64 { return start.Add(time.Duration(ahead.Load())).UnixMilli() }}))
	t.Cleanup(func() { _ = b.Close() })
	must(b.Apply(t.Context(), must(must(config.Parse("test", []byte("queues: "+queues))).Definitions(func(string) bool { return false })), false))
	return smallRedis{t, b, ahead}
}

func (r smallRedis) pass(d time.Duration) { r.ahead.Add(int64(d)) }

func (r smallRedis) start(queue, id string) model.Delivery {
	must(r.Send(r.Context(), queue, broker.Outgoing{MessageID: id}))
	return must(r.Receive(r.Context(), queue, model.ReceiveOptions{Max: 1, Top: 1}))[0]
}

func (r smallRedis) complete(queue string, d model.Delivery, result []byte) {
	settlement := model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit, Effects: []model.Effect{{Kind: model.EffectJobResult, Queue: queue, Value: result}}}
	must(r.Settle(r.Context(), queue, d.Token, settlement))
}

// finish runs jobs with results of 100 KB, one a second.
func (r smallRedis) finish(queue string, jobs int) {
	for range jobs {
		r.complete(queue, r.start(queue, ""), make([]byte, 100_000))
		r.pass(time.Second)
	}
}

func (r smallRedis) history(queue string) broker.FinishedJobs {
	return must(r.Queue(r.Context(), queue)).FinishedJobs
}

// limitMemory sets maxmemory so that the server is that full.
func limitMemory(t testing.TB, server *redistest.Server, percent int64) {
	rdb := server.Client(t)
	used := must(strconv.ParseInt(must(rdb.InfoMap(t.Context(), "memory").Result())["Memory"]["used_memory"], 10, 64))
	check(rdb.ConfigSet(t.Context(), "maxmemory", fmt.Sprint(used*100/percent)).Err())
}

func clusterURL(cluster *redistest.Cluster) string {
	return "redis-cluster://" + strings.Join(cluster.Addrs(), ",")
}

// queuesOn returns the names of so many queues that a Cluster keeps on one node.
func queuesOn(t *testing.T, cluster *redistest.Cluster, node, count int) (names []string) {
	for i := 0; len(names) < count; i++ {
		if _, owner := cluster.Owner(t, fmt.Sprintf("{default/q%d}:meta", i)); owner == node {
			names = append(names, fmt.Sprint("q", i))
		}
	}
	return names
}

func TestHistoryYieldsOldestFirstAcrossTheQueuesOfANode(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	cluster := redistest.StartCluster(t)
	names := append(queuesOn(t, cluster, 0, 2), queuesOn(t, cluster, 1, 1)...)
	idle, busy, elsewhere := names[0], names[1], names[2]
	r := openSmallRedis(t, clusterURL(cluster), fmt.Sprintf("[{name: %s, jobs: {}}, {name: %s, jobs: {}}, {name: %s, jobs: {}}]", idle, busy, elsewhere))
	r.finish(elsewhere, 5)
	r.finish(idle, 40)
	r.finish(busy, 40)
	limitMemory(t, cluster.Nodes[0], 95)
	findings := must(admin.Doctor(t.Context(), parley.Options{URL: clusterURL(cluster)})).Findings
	if !strings.Contains(fmt.Sprint(findings), "Redis is nearly full") {
		t.Errorf("doctor misses the fullest master: %v", findings)
	}
	must(r.Maintain(t.Context()))
	kept := r.history(idle)
	if kept.Count == 0 || kept.Count == 40 || kept.EvictedEarly["maxmemory"] != 40-kept.Count {
		t.Errorf("the idle queue, whose jobs are the node's oldest, has %+v", kept)
	}
	if newer, other := r.history(busy).Count, r.history(elsewhere).Count; newer != 40 || other != 5 {
		t.Errorf("%d of 40 newer jobs are left, and %d of 5 on another node", newer, other)
	}
}

func TestAFloodOfResultsSparesAnotherQueuesFewJobs(t *testing.T) {
	t.Parallel()
	r := openSmallRedis(t, redistest.Start(t, redistest.MaxMemory("8mb")).URL(), "[{name: small, jobs: {}}, {name: big, jobs: {}}]")
	r.complete("small", r.start("small", "keep"), []byte("1"))
	r.finish("big", 100)
	if small, big := r.history("small"), r.history("big"); small.Count != 1 || big.EvictedEarly["maxmemory"] == 0 {
		t.Errorf("the small queue has %+v, and the big one %+v", small, big)
	}
}

func TestAHostThatStartsOnAFullRedisIsListed(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	r := openSmallRedis(t, server.URL(), "[{name: in}]")
	limitMemory(t, server, 1000)
	check(r.PublishHost(t.Context(), model.HostReport{Name: "h", Monitors: []model.MonitorReport{{Queue: "in", Plugin: "p"}}}, time.Minute))
	if hosts := must(r.ListHosts(t.Context())); len(hosts) != 1 || len(hosts[0].Monitors) != 1 || hosts[0].Monitors[0].Plugin != "p" {
		t.Errorf("got %+v", hosts)
	}
}

func TestACallThatFindsRedisFullOfHistoryMakesRoom(t *testing.T) {
	t.Parallel()
	for name, permission := range map[string]string{"with INFO": "+info", "without": "-info"} {
		t.Run(name, func(t *testing.T) {
			server := redistest.Start(t, redistest.MaxMemory("10mb")) // all but the history needs 8 MB, of which the scripts take 2.4
			check(server.Client(t).Do(t.Context(), "ACL", "SETUSER", "default", permission).Err())
			r := openSmallRedis(t, server.URL(), "[{name: in, jobs: {}}, {name: plain}]")
			r.finish("in", 100)
			for range 20 {
				must(r.Send(t.Context(), "plain", broker.Outgoing{Body: make([]byte, 50_000)}))
			}
			job := r.start("in", "")
			for sequence := range int64(10) {
				report := model.JobReport{Token: job.Token, Output: &broker.JobAppend{Sequence: sequence + 1, Chunk: make([]byte, 100_000)}}
				check(must(r.ReportJobs(t.Context(), "in", []model.JobReport{report}))[0])
			}
			if kept := r.history("in"); kept.Count == 0 || kept.Count+kept.EvictedEarly["maxmemory"] != 100 {
				t.Errorf("the history is %+v", kept)
			}
		})
	}
}

func TestAJobThatHasJustFinishedIsSparedForItsWaiter(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	r := openSmallRedis(t, server.URL(), "[{name: in, jobs: {}}]")
	r.finish("in", 4)
	limitMemory(t, server, 1000)
	_, err := r.Send(t.Context(), "in", broker.Outgoing{})
	if kept := r.history("in"); !errors.Is(err, broker.ErrQuota) || kept.Count != 1 {
		t.Errorf("the send got %v, and left %+v", err, kept)
	}
}

func TestMaxFinishedBytesBoundsHistoryAndCountsEvictions(t *testing.T) {
	t.Parallel()
	r := openSmallRedis(t, redistest.Start(t).URL(),
		"[{name: bytes, jobs: {max_finished_bytes: 350KiB}}, {name: count, jobs: {max_finished: 4}}, {name: short, jobs: {retention: 1s}}]")
	for queue, want := range map[string]string{
		"bytes": "3 3s map[max_finished:0 max_finished_bytes:5 max_size:0 maxmemory:0]",
		"count": "4 4s map[max_finished:4 max_finished_bytes:0 max_size:0 maxmemory:0]",
	} {
		r.finish(queue, 8)
		q := must(r.Queue(t.Context(), queue))
		if got := fmt.Sprint(q.FinishedJobs.Count, q.At.Sub(q.FinishedJobs.Oldest), q.FinishedJobs.EvictedEarly); got != want {
			t.Errorf("%s: got %s, want %s", queue, got, want)
		}
	}
	r.finish("short", 8)
	for _, q := range must(r.Measure(t.Context())).Queues {
		var early int64
		for _, n := range q.FinishedJobs.EvictedEarly {
			early += n
		}
		if want := map[string]int64{"bytes": 5, "count": 4}[q.Name]; early != want {
			t.Errorf("the metrics count %d early evictions of %s, want %d", early, q.Name, want)
		}
	}
}

func TestHistoryIncludesInputsAndCountsThoseDropped(t *testing.T) {
	t.Parallel()
	r := openSmallRedis(t, redistest.Start(t).URL(), "[{name: in, jobs: {max_finished_bytes: 350KiB}}]")
	for i := range 8 {
		must(r.Send(t.Context(), "in", broker.Outgoing{MessageID: fmt.Sprint(i), Body: make([]byte, 100_000)}))
		r.complete("in", must(r.Receive(t.Context(), "in", model.ReceiveOptions{Max: 1, Top: 1}))[0], nil)
	}
	if kept := r.history("in"); kept.Count != 8 || kept.Bytes/100_000 != 3 || kept.EvictedEarly["input_only"] != 5 {
		t.Errorf("the history is %+v", kept)
	}
}

func TestARejectionSaysThatAnotherNamespaceMayMakeRoom(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	r := openSmallRedis(t, server.URL(), "[{name: in}]")
	limitMemory(t, server, 1000)
	if _, err := r.Send(t.Context(), "in", broker.Outgoing{}); !errors.Is(err, broker.ErrQuota) || !strings.Contains(err.Error(), "other namespaces share it, a retry") {
		t.Errorf("the send got %v", err)
	}
}

func TestDeletingAPluginFreesOnlyItsOwnModules(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	c, ctx := openAt(t, server.URL()), t.Context()
	a, b := admin.New(c), inclient.Store(c)
	store := func(code string) model.DeployedVersion {
		return model.DeployedVersion{Digest: must(b.StoreModule(ctx, []byte(code)))}
	}
	own, shared, pinned := store("own"), store("shared"), store("pinned")
	for name, history := range map[string][]model.DeployedVersion{"old": {own, shared, pinned}, "other": {shared}} {
		must(b.ChangeDeployment(ctx, model.Deployment{Plugin: name}, model.Deployment{Plugin: name, Digest: history[0].Digest, History: history}))
	}
	check(b.HoldVersion(ctx, model.HeldVersion{Queue: "in", DeployedVersion: pinned}))
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: "queues: [{name: in}]"})
	s.HandleFunc("in", func(context.Context, *parley.Message) error { return nil })
	startServer(t, s)
	redistest.Eventually(t, "the host to report", func() bool { return len(must(a.Plugins(ctx))) == 3 })
	if err := a.DeletePlugin(ctx, "in"); !errors.Is(err, broker.ErrInUse) {
		t.Errorf("deleting a plugin that runs: %v", err)
	}
	if err := b.DeleteDeployment(ctx, model.Deployment{Plugin: "old", Revision: 7}); !errors.Is(err, broker.ErrDeployedMeanwhile) {
		t.Errorf("deleting another revision: %v", err)
	}
	limitMemory(t, server, 1000)
	check(a.DeletePlugin(ctx, "old"))
	for digest, stays := range map[string]bool{own.Digest: false, shared.Digest: true, pinned.Digest: true} {
		if code, err := b.Module(ctx, digest); (err == nil) != stays {
			t.Errorf("module %q: %v", code, err)
		}
	}
	if err := a.DeletePlugin(ctx, "old"); !errors.Is(err, broker.ErrUnknownEntity) {
		t.Errorf("deleting it again: %v", err)
	}
}

func TestJoinedOutputIsSmallAndEveryEarlierPositionResumes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for name, url := range map[string]string{"real": redistest.Start(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(name, func(t *testing.T) {
			tokens := map[string]int{"real": 300, "embedded": 12}[name]
			r := openSmallRedis(t, url, "[{name: in, jobs: {}}]")
			job := r.start("in", "a")
			for i := range tokens {
				report := model.JobReport{Token: job.Token, Output: &broker.JobAppend{Sequence: int64(i + 1), Chunk: fmt.Appendf(nil, "%d ", i)}}
				check(must(r.ReportJobs(t.Context(), "in", []model.JobReport{report}))[0])
			}
			r.complete("in", job, []byte("1"))
			read := func(after string) (events []model.JobOutput, text string) {
				events = must(r.JobOutput(t.Context(), model.JobOutputRead{Queue: "in", ID: "a", After: after})).Events
				for _, e := range events {
					if e.Type != broker.OutputChunk {
						text += "<" + string(e.Type) + ">"
					}
					text += e.Data
				}
				return events, text
			}
			before, whole := read("")
			rests := map[string]string{"": whole}
			for _, e := range before {
				_, rests[e.Position] = read(e.Position)
			}
			r.pass(5 * time.Second)
			if size := r.history("in").Bytes; size > 2000 {
				t.Errorf("the output counts as %d bytes", size)
			}
			if joined, _ := read(""); len(joined) != 3 {
				t.Errorf("it has %d events, want an attempt, a chunk and the end", len(joined))
			}
			for position, want := range rests {
				events, got := read(position)
				if _, after := read(events[len(events)-1].Position); got != want || after != "<end>completed" {
					t.Fatalf("after %s comes %.60q, want %.60q; and then %q", position, got, want, after)
				}
			}
			if _, got := read(before[5].Position + "f"); got != "<reset>"+whole {
				t.Errorf("after a position with another stamp comes %.60q", got)
			}
		})
	}
}

// awaitGo is a workflow that ends with the signal "go".
var awaitGo = parley.Workflow(func(w *flow.Workflow, _ any) (any, error) { return flow.Signal[any](w, "go", flow.Forever) })

func awaitStatus(t *testing.T, c *parley.Client, ref api.JobRef, status broker.JobStatus) {
	redistest.Eventually(t, fmt.Sprint(ref.ID, " is ", status), func() bool { return must(c.Job(t.Context(), ref)).Status == status })
}

func TestAFullRedisTakesOnlyAnAwaitedSignal(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	cluster := redistest.StartCluster(t)
	flows, relay := queuesOn(t, cluster, 0, 1)[0], queuesOn(t, cluster, 1, 1)[0]
	c, ctx := openAt(t, clusterURL(cluster)), t.Context()
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: fmt.Sprintf("queues: [{name: %s, jobs: {}}, {name: %s}]", flows, relay)})
	s.Handle(flows, awaitGo)
	s.HandleFunc(relay, func(_ context.Context, m *parley.Message) error { return m.Signal(flows, m.MessageID, "go", nil) })
	startServer(t, s)
	ways := map[string]func(api.JobRef){
		"signal": func(ref api.JobRef) { must(c.SignalJob(ctx, ref, api.Signal{Name: "go"})) },
		"start and signal": func(ref api.JobRef) {
			must(c.StartAndSignalJob(ctx, flows, api.Outgoing{MessageID: ref.ID}, api.Signal{Name: "go"}))
		},
		"another node's handler": func(ref api.JobRef) { must(inclient.Store(c).Send(ctx, relay, broker.Outgoing{MessageID: ref.ID})) },
	}
	for id := range ways {
		awaitStatus(t, c, must(c.StartJob(ctx, flows, api.Outgoing{MessageID: id})).JobRef, broker.JobWaiting)
	}
	limitMemory(t, cluster.Nodes[0], 1000)
	for id, signal := range ways {
		ref := api.JobRef{Queue: flows, ID: id}
		if _, err := c.SignalJob(ctx, ref, api.Signal{Name: "other"}); !errors.Is(err, broker.ErrQuota) {
			t.Errorf("a signal that is not awaited: %v", err)
		}
		signal(ref)
		awaitStatus(t, c, ref, broker.JobCompleted)
	}
}

// The error of a full Redis advises to look at its memory and to purge. On a job queue a purge only turns live work into history.
func TestTheAdviceForARedisFullOfLiveWorkHelps(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c, ctx := openAt(t, redistest.Start(t, redistest.MaxMemory("12mb")).URL()), t.Context()
	a := admin.New(c)
	must(inclient.Store(c).Apply(ctx, must(must(config.Parse("test", []byte("queues: [{name: idle}, {name: in, jobs: {}}]"))).Definitions(func(string) bool { return false })), false))
	healths, large := map[string]bool{}, broker.Outgoing{Body: make([]byte, 30_000)}
	var err error
	for err == nil {
		healths[must(a.Queue(ctx, "idle")).Health] = true
		_, err = inclient.Store(c).Send(ctx, "in", large)
	}
	if !errors.Is(err, broker.ErrQuota) || !strings.Contains(err.Error(), "parley queue memory") || !healths[api.HealthLowMemory] {
		t.Fatalf("the send got %v, after the healths %v", err, healths)
	}
	usage := must(a.MemoryUsage(ctx))
	if first := usage.Queues[0]; first.Queue != "in" || first.BacklogBytes < usage.Servers[0].UsedBytes/2 || first.HistoryBytes > 0 {
		t.Errorf("the memory is %+v", usage)
	}
	must(a.Purge(ctx, must(a.PlanPurge(ctx, api.PurgeRequest{Path: "in"}))))
	afterPurge := openAt(t, inclient.Store(c).URL()) // as the next command would
	for range 100 {
		must(inclient.Store(afterPurge).Send(ctx, "idle", large))
	}
}

func TestMemoryUsageTellsTheKindsOfDataApart(t *testing.T) {
	t.Parallel()
	c, ctx := openOwnRedis(t), t.Context()
	const each, size = 20, 20_000
	body := []byte(`"` + strings.Repeat("x", size) + `"`)
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: "queues: [{name: flows, jobs: {}}, {name: done, jobs: {}}, {name: dead}, {name: later}]"})
	s.Handle("flows", awaitGo)
	s.HandleFunc("done", func(context.Context, *parley.Message) error { return nil })
	s.HandleFunc("dead", func(_ context.Context, m *parley.Message) error { return m.DeadLetter("Bad", "") })
	startServer(t, s)
	for i := range each {
		awaitStatus(t, c, must(c.StartJob(ctx, "flows", api.Outgoing{Body: body})).JobRef, broker.JobWaiting)
		must(c.WaitJob(ctx, must(c.StartJob(ctx, "done", api.Outgoing{Body: body})).JobRef))
		must(inclient.Store(c).Send(ctx, "dead", broker.Outgoing{Body: body}))
		must(inclient.Store(c).Send(ctx, "later", broker.Outgoing{Body: body, Delay: time.Duration(i%2) * time.Hour}))
	}
	redistest.Eventually(t, "all are dead", func() bool { return must(inclient.Store(c).Queue(ctx, "dead")).Counts.DeadLetter == each })
	digest := must(inclient.Store(c).StoreModule(ctx, make([]byte, each*size)))
	version := []model.DeployedVersion{{Digest: digest, Bytes: each * size}}
	must(inclient.Store(c).ChangeDeployment(ctx, model.Deployment{Plugin: "p"}, model.Deployment{Plugin: "p", Digest: digest, History: version}))
	usage := must(admin.New(c).MemoryUsage(ctx))
	for _, q := range usage.Queues {
		part := map[string]int64{"flows": q.WorkflowBytes, "done": q.HistoryBytes, "dead": q.DeadLetterBytes, "later": q.BacklogBytes, "": q.ModuleBytes}[q.Queue]
		if part < each*size || part < (q.TotalBytes-q.LogBytes)*9/10 || part > 3*each*size || len(usage.Queues) != 5 {
			t.Errorf("one of %d rows is %+v", len(usage.Queues), q)
		}
	}
}

// BenchmarkResultsThroughASmallRedis passes ten times maxmemory of results through Redis, half of them in a queue that then stays idle.
// It fails if a send is rejected or a waiter misses its result.
func BenchmarkResultsThroughASmallRedis(b *testing.B) {
	const resultBytes, senders = 50_000, 32
	for _, megabytes := range []int{10, 100} {
		b.Run(fmt.Sprint(megabytes, "mb"), func(b *testing.B) {
			server := redistest.Start(b, redistest.MaxMemory(fmt.Sprint(megabytes, "mb")))
			c, ctx, result := openAt(b, server.URL()), b.Context(), make([]byte, resultBytes)
			s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: "queues: [{name: q0, jobs: {}}, {name: q1, jobs: {}}]"})
			for _, queue := range []string{"q0", "q1"} {
				s.HandleFunc(queue, func(_ context.Context, m *parley.Message) error { return m.SetResult(result) })
			}
			check(s.Start(ctx))
			defer func() { check(s.Shutdown(context.Background())) }()
			jobs := int64(10 * megabytes << 20 / resultBytes)
			for b.Loop() {
				var started atomic.Int64
				var sending sync.WaitGroup
				for range senders {
					sending.Go(func() {
						for n := started.Add(1); n <= jobs && !b.Failed(); n = started.Add(1) {
							job, err := c.StartJob(ctx, fmt.Sprint("q", 2*(n-1)/jobs), api.Outgoing{})
							if err == nil {
								_, err = c.WaitJob(ctx, job.JobRef)
							}
							if err != nil {
								b.Errorf("job %d: %v", n, err)
							}
						}
					})
				}
				sending.Wait()
			}
			info := must(server.Client(b).InfoMap(ctx, "cpu", "memory").Result())
			cpu := must(strconv.ParseFloat(info["CPU"]["used_cpu_user"], 64)) + must(strconv.ParseFloat(info["CPU"]["used_cpu_sys"], 64))
			b.ReportMetric(cpu*1e6/float64(jobs*int64(b.N)), "redis-µs/job")
			b.ReportMetric(100*must(strconv.ParseFloat(info["Memory"]["used_memory"], 64))/float64(megabytes<<20), "%-full")
			b.ReportMetric(float64(must(inclient.Store(c).Queue(ctx, "q1")).FinishedJobs.Count), "jobs-kept")
		})
	}
}
